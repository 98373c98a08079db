using System.Runtime.InteropServices;
using DEngine.Core.EventLoop;

namespace DEngine.Network.Service;

/// <summary>
/// Holds the writes that the leader has responded to until this node has applied them too. A follower usually receives the commit index before the response, so
/// most writes are released at the end of the pass that added them. Use it only on the event loop, except for <see cref="Peek"/>.
/// </summary>
/// <remarks>Each write belongs to an open call, so the limits on calls also limit this list.</remarks>
internal sealed class UnappliedWrites
{
    /// <summary>Deadlines are checked at this interval, and not in every pass, because a lagging node may hold thousands of writes.</summary>
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(50);

    private readonly List<(IUnappliedWrite Write, long Index)> _waiting = [];
    private long _lowestIndex = long.MaxValue;
    private TimeSpan _nextCheckAt;

    public bool IsEmpty => _waiting.Count == 0;

    public void Add(IUnappliedWrite write, long index)
    {
        _waiting.Add((write, index));
        _lowestIndex = Math.Min(_lowestIndex, index);
    }

    /// <summary>
    /// Returns the waiting writes to another thread while the loop is blocked. If the loop continues meanwhile, the result may contain nulls, or lack a write
    /// that the loop then releases itself.
    /// </summary>
    public IEnumerable<IAbandonable?> Peek() => CollectionsMarshal.AsSpan(_waiting).ToArray().Select(static waiting => waiting.Write);

    /// <summary>Releases the writes that have been applied, and those that can wait no longer.</summary>
    /// <param name="appliedIndex">The index of the state that readers see.</param>
    /// <param name="isStopping">Whether the loop is stopping, in which case no write can wait.</param>
    /// <param name="now">The time on the loop's clock.</param>
    public void Release(long appliedIndex, bool isStopping, TimeSpan now)
    {
        if (appliedIndex < _lowestIndex && now < _nextCheckAt && !isStopping) return;
        (_lowestIndex, _nextCheckAt) = (long.MaxValue, now + CheckInterval);
        int kept = 0;
        for (int i = 0; i < _waiting.Count; i++)
        {
            (IUnappliedWrite write, long index) = _waiting[i];
            if (index <= appliedIndex || isStopping || !write.CanWait(now))
            {
                write.OnReleased(isApplied: index <= appliedIndex);
                continue;
            }

            _waiting[kept++] = (write, index);
            _lowestIndex = Math.Min(_lowestIndex, index);
        }

        _waiting.RemoveRange(kept, _waiting.Count - kept);
    }
}

/// <summary>A write that waits in <see cref="UnappliedWrites"/>. The methods declared here are called on the loop.</summary>
internal interface IUnappliedWrite : IAbandonable
{
    /// <summary>Returns false once the request has timed out or has been canceled.</summary>
    bool CanWait(TimeSpan now);

    void OnReleased(bool isApplied);
}
