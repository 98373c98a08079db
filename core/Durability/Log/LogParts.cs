using DEngine.Protocol.Log;

namespace DEngine.Core.Persistence;

/// <summary>
/// Splits a batch into writes. A small batch is written whole. A large one is written in parts, in an order such that every prefix is a state that a crash
/// during a single write could also have left (<see cref="ILogStorage.Write"/>). If the disk has no space for a part, the position is kept for the retry.
/// </summary>
internal sealed class LogParts
{
    private readonly PersistBatch _part = new();
    private PersistBatch? _batch;
    private long _ticket;
    private long _bytesMax;
    private int _fills;
    private int _entries;
    private bool _isWhole;

    /// <summary>The next write.</summary>
    public PersistBatch Current => _isWhole ? _batch! : _part;

    /// <summary>The size of the entries in the next write.</summary>
    public long CurrentBytes { get; private set; }

    /// <summary>Whether the current part has the last of the entries that replace corrupted ones, and more of the batch follows.</summary>
    public bool ClosesGap { get; private set; }

    /// <summary>Whether the whole batch has been written.</summary>
    public bool IsDone => _batch is null;

    /// <summary>
    /// Starts writing a batch. If this is the batch that was interrupted by a full disk, and its written parts are still in the log, writing resumes where it
    /// stopped.
    /// </summary>
    public void Begin(PersistBatch batch, long bytesMax)
    {
        if (ReferenceEquals(batch, _batch) && batch.Ticket == _ticket) return;
        _batch = batch;
        _ticket = batch.Ticket;
        _bytesMax = bytesMax;
        _fills = _entries = 0;
        CurrentBytes = 0;
        ClosesGap = false;
        foreach (Entry fill in batch.Fills) CurrentBytes += fill.Size;
        foreach (ref readonly Entry entry in batch.Entries) CurrentBytes += entry.Size;
        _isWhole = CurrentBytes <= bytesMax;
        if (!_isWhole) BuildNextPart(batch);
    }

    /// <summary>Forgets the current batch. Call it after a truncation has removed the written parts of a partly written batch.</summary>
    public void Forget()
    {
        _part.Reset();
        _batch = null;
    }

    /// <summary>Advances to the next part after the current one has been written.</summary>
    public void OnWritten()
    {
        PersistBatch batch = _batch!;
        if (_isWhole || (_fills == batch.Fills.Count && _entries == batch.EntryCount))
        {
            Forget();
            return;
        }

        BuildNextPart(batch);
    }

    /// <summary>
    /// Builds the next part. First come the prefix removal, the hard state and any entries that replace corrupted ones. Those replacements end the
    /// node's recovery, so the record that ends it goes with the last of them. Next come the truncation together with the first new entries, and then
    /// the remaining entries. If the batch has no replacements, a change of the recovery state goes with the last new entry.
    /// </summary>
    private void BuildNextPart(PersistBatch batch)
    {
        bool isFirst = _fills == 0 && _entries == 0;
        _part.Reset();
        CurrentBytes = 0;
        if (isFirst)
        {
            _part.DropBefore = batch.DropBefore;
            _part.HardState = batch.HardState;
        }

        if (_fills < batch.Fills.Count)
        {
            do
            {
                Entry fill = batch.Fills[_fills++];
                _part.Fills.Add(fill);
                CurrentBytes += fill.Size;
            }
            while (_fills < batch.Fills.Count && CurrentBytes + batch.Fills[_fills].Size <= _bytesMax);
            _part.FilledThrough = batch.FilledThrough;
            bool isLast = _fills == batch.Fills.Count;
            if (isLast) _part.Recovery = batch.Recovery;
            if (isLast && batch.EntryCount == 0) CopyTruncationFrom(batch);
            if (isLast && batch.EntryCount == 0) _part.Committed = batch.Committed;
            ClosesGap = isLast && batch.EntryCount > 0;
            return;
        }

        ClosesGap = false;
        if (_entries == 0) CopyTruncationFrom(batch);
        do
        {
            Entry entry = batch.Entries[_entries++];
            _part.Add(entry);
            CurrentBytes += entry.Size;
        }
        while (_entries < batch.EntryCount && CurrentBytes + batch.Entries[_entries].Size <= _bytesMax);
        if (_entries < batch.EntryCount) return;

        // The commit index goes in the last part. That part may contain committed entries, and until it is written, the log may have other entries at their
        // indexes (D11).
        _part.Committed = batch.Committed;
        if (batch.Fills.Count == 0) _part.Recovery = batch.Recovery;
    }

    private void CopyTruncationFrom(PersistBatch batch) => (_part.TruncateFrom, _part.RestartsAfter) = (batch.TruncateFrom, batch.RestartsAfter);
}
