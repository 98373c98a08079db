using System.Diagnostics;
using DEngine.Core.Persistence;

namespace DEngine.Sqlite;

/// <summary>
/// Remembers the last write that did not fit, across the reopening of the database. The engine retries a halted replica every few seconds, and each retry of a
/// large command would fill the volume again, so that the node could not even log a request to skip it.
/// </summary>
internal sealed class FailedAttempt
{
    /// <summary>The log grows and shrinks by small amounts all the time, which does not justify a retry.</summary>
    private const long NoiseBytes = 1 << 20;

    /// <summary>An entry is retried after this long even without more free space, because space may have been freed before it was measured.</summary>
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMinutes(5);

    private (long Index, DiskFullException Failure, string Directory, long FreeBytes, long Timestamp)? _last;

    public bool Exists => _last is not null;

    /// <param name="index">The entry that did not fit, or 0 if a commit failed.</param>
    /// <param name="failure">The error that has halted the replica.</param>
    /// <param name="directory">A directory on the full volume. The failed write must have released its space already.</param>
    public void Record(long index, DiskFullException failure, string directory) =>
        _last = (index, failure, directory, Volumes.FreeBytes(directory), Stopwatch.GetTimestamp());

    /// <param name="index">The last entry that a commit has included.</param>
    public void OnCommitted(long index)
    {
        if (index >= _last?.Index) _last = null;
    }

    /// <exception cref="DiskFullException">The entry did not fit before, and there is no more space now.</exception>
    public void ThrowIfUnchanged(long index)
    {
        if (_last is { } last && last.Index == index && Stopwatch.GetElapsedTime(last.Timestamp) < RetryInterval
            && Volumes.FreeBytes(last.Directory) < last.FreeBytes + NoiseBytes)
            throw last.Failure;
    }
}
