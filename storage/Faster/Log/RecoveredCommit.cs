using FASTER.core;

namespace DEngine.Storage.Faster.Log;

/// <summary>
/// Gives FasterLog the last commit at startup. It stores none of FasterLog's own commits, because they run on the thread pool whenever it has time.
/// <see cref="FasterLogStorage.Sync"/> writes the commits itself instead.
/// </summary>
internal sealed class RecoveredCommit(byte[] recovered, long number) : ILogCommitManager
{
    public void Commit(long beginAddress, long untilAddress, byte[] commitMetadata, long commitNum, bool forceWriteMetadata)
    {
        // Nothing waits for FasterLog's own commits.
    }

    public byte[] GetCommitMetadata(long commitNum) => recovered;

    public IEnumerable<long> ListCommits() => recovered.Length == 0 ? [] : [number];

    public void RemoveCommit(long commitNum)
    {
        // The commit file holds two commits, and the older one is overwritten automatically.
    }

    public void RemoveAllCommits()
    {
        // The commit file overwrites old commits automatically.
    }

    public void OnRecovery(long commitNum)
    {
        // The commit file overwrites old commits automatically.
    }

    public void Dispose()
    {
        // There is nothing to release.
    }
}
