using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;

namespace DEngine.Core.Replication;

/// <summary>
/// Holds clients' writes at the end of a leader's log, before they are stored or sent. However small a batch is, it costs the nodes messages, wake-ups and a
/// sync. So writes that closely follow a batch are released together, one interval after that batch.
/// </summary>
/// <remarks>
/// Holding is useless if the callers wait for their responses before they write again. So the writes are released early as soon as there has been one new write
/// for each recently committed write. With a single caller, that is true of every write.
/// </remarks>
/// <param name="log">The node's log.</param>
/// <param name="interval">The longest time that a write is held. If it is zero, no write is held.</param>
internal sealed class WriteGathering(RaftLog log, TimeSpan interval)
{
    /// <summary>A batch of this size gains little by growing, and many callers are served faster if their batches overlap.</summary>
    private const int FullCount = 16, FullBytes = 64 << 10;

    private int _heldCount;
    private long _heldBytes;
    private bool _hasWaited;
    private TimeSpan _nextBatchAt;

    /// <summary>Recently committed writes that no new write has followed yet.</summary>
    private int _expectedWrites;
    private TimeSpan _expectedUntil;
    private bool _haveCallersReturned;

    /// <summary>
    /// The last entry that is not held. Later ones go to no peer, so an entry is committed only after the leader has submitted it to its disk.
    /// </summary>
    public long ReleasedIndex => log.LastIndex - _heldCount;

    /// <summary>When the held writes must be released, which may be in the past, or null if none is held.</summary>
    public TimeSpan? Deadline =>
        _heldCount == 0 ? null : _haveCallersReturned || _heldCount >= FullCount || _heldBytes >= FullBytes ? TimeSpan.Zero : _nextBatchAt;

    /// <summary>
    /// Appends a leader's own entry to the log. Unless it is a client's write, it is added to <paramref name="batch"/> immediately, after the held writes.
    /// </summary>
    public void Append(in Entry entry, PersistBatch batch, TimeSpan now)
    {
        if (interval == TimeSpan.Zero || !IsClientWrite(entry))
        {
            Release(batch, now);
            log.Append(entry);
            batch.Add(entry);
            return;
        }

        log.Append(entry);
        _heldCount++;
        _heldBytes += entry.Size;
        if (_expectedWrites > 0 && --_expectedWrites == 0) _haveCallersReturned = true;
    }

    public void OnCommitted(long firstIndex, long lastIndex, TimeSpan now)
    {
        if (interval == TimeSpan.Zero) return;
        for (long index = firstIndex; index <= lastIndex; index++)
        {
            if (!IsClientWrite(log[index])) continue;
            _expectedWrites = now < _expectedUntil ? _expectedWrites + 1 : 1;
            _expectedUntil = now + interval;
        }
    }

    /// <summary>Ends a pass. The held writes join its batch if they are due, or if the disk has to write anyway.</summary>
    public void EndPass(PersistBatch batch, TimeSpan now)
    {
        if (now < Deadline && batch.IsEmpty) _hasWaited = true;
        else Release(batch, now);
    }

    /// <summary>Adds the held writes to a batch.</summary>
    public void Release(PersistBatch batch, TimeSpan now)
    {
        if (_heldCount == 0) return;
        for (long index = ReleasedIndex + 1; index <= log.LastIndex; index++) batch.Add(log[index]);

        // Callers that have not returned in time are not waited for a second time.
        if (_hasWaited && now >= _nextBatchAt) _expectedWrites = 0;
        (_heldCount, _heldBytes, _hasWaited, _haveCallersReturned, _nextBatchAt) = (0, 0, false, false, now + interval);
    }

    /// <summary>The cluster's own commands, such as the expiry of a lease, have no session, and no caller follows them with another.</summary>
    private static bool IsClientWrite(in Entry entry) =>
        entry.Kind == EntryKind.Command && SessionEnvelope.TryRead(entry.Payload.Span, out SessionEnvelope envelope) && envelope.SessionId != 0;
}
