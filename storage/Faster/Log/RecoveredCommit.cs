using FASTER.core;

namespace DEngine.Storage.Faster.Log;

/// <summary>
/// Gives FasterLog the last commit at the start. Keeps none of FasterLog's own: they come on the thread pool, whenever that has time, so
/// <see cref="FasterLogStorage.Sync"/> makes them itself.
/// </summary>
internal sealed class RecoveredCommit(byte[] recovered, long number) : ILogCommitManager
{
    public void Commit(long beginAddress, long untilAddress, byte[] commitMetadata, long commitNum, bool forceWriteMetadata)
    {
        // Not waited for.
    }

    public byte[] GetCommitMetadata(long commitNum) => recovered;

    public IEnumerable<long> ListCommits() => recovered.Length == 0 ? [] : [number];

    public void RemoveCommit(long commitNum)
    {
        // The commit file has room for two; the older gives way by itself.
    }

    public void RemoveAllCommits()
    {
        // As above.
    }

    public void OnRecovery(long commitNum)
    {
        // As above.
    }

    public void Dispose()
    {
        // Nothing is held.
    }
}
