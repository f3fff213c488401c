//go:build planted

package bugs

import "testing"

func TestPlantedCommitBeforeWork(t *testing.T) { testCommit(t, true) }

func TestPlantedRetryWithoutIdempotence(t *testing.T) { testRetry(t, true) }

func TestPlantedCopyWithoutTransaction(t *testing.T) { testCopy(t, copyAndCommit) }

func TestPlantedCacheSurvivesRevocation(t *testing.T) { testCache(t, true) }

func TestPlantedShutdownCommitsTooMuch(t *testing.T) { testShutdown(t, true) }
