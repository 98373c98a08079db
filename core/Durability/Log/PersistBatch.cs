using DEngine.Core.Log;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Persistence;

// A batch records where a recovery begins and ends (Y2).
/// <summary>
/// The changes that a node writes to its log storage in one step: at most one hard state, one removal of a log prefix and one truncation, followed by entries.
/// </summary>
/// <remarks>The storage owns the batch from its submission until its <see cref="Ticket"/> is returned to the node. The node then reuses the batch.</remarks>
public sealed class PersistBatch
{
    private Entry[] _entries = new Entry[64];

    /// <summary>
    /// Gets or sets the sequence number of this write, which starts at 1 and increases by one. When the node is told that write N has completed, all writes up
    /// to N are durable.
    /// </summary>
    public long Ticket { get; set; }

    /// <summary>Gets or sets the new term and vote, or null if neither has changed.</summary>
    public HardState? HardState { get; set; }

    /// <summary>
    /// Gets or sets the index from which existing entries are removed before <see cref="Entries"/> are appended, or null if the log is not truncated.
    /// </summary>
    public long? TruncateFrom { get; set; }

    /// <summary>
    /// Gets or sets the last index of the snapshot that replaces the whole log in this batch, or 0 if there is no such snapshot. The log restarts after that
    /// index.
    /// </summary>
    public long RestartsAfter { get; set; }

    /// <summary>
    /// Gets or sets the index before which all entries are covered by a durable snapshot and can be removed, or null if the batch removes no prefix.
    /// </summary>
    public long? DropBefore { get; set; }

    /// <summary>
    /// Gets or sets the reason to record for why the node may be missing entries that it acknowledged, or null to keep the recorded reason.
    /// <see cref="RecoveryReason.None"/> clears it: the node has regained the entries that it lost, and its log can be trusted again.
    /// </summary>
    public RecoveryReason? Recovery { get; set; }

    /// <summary>
    /// Gets the entries that replace corrupted ones, in index order; usually there are none. Write them before any other part of this batch. In the log, they
    /// directly precede the surviving entries (<see cref="LogRecovery.EntriesAfterGap"/>).
    /// The batch that has the last of them also sets <see cref="Recovery"/> to <see cref="RecoveryReason.None"/>.
    /// </summary>
    public List<Entry> Fills { get; } = [];

    /// <summary>
    /// Gets or sets the index at which the log ends once the replacements for corrupted entries (<see cref="Fills"/>) are written, before the rest of this
    /// batch is applied. Used only if the batch has <see cref="Fills"/>.
    /// </summary>
    public long FilledThrough { get; set; }

    /// <summary>
    /// Gets or sets the disk space, in bytes, that is reserved for the next snapshot, or 0 for none. It must still be free after this batch's commands are
    /// written.
    /// </summary>
    public long LeavesFree { get; set; }

    /// <summary>
    /// Gets or sets the free space, in bytes, below which the log counts as full and the node rejects new data. If 0, the log counts as full only after a write
    /// fails.
    /// </summary>
    public long FullBelow { get; set; }

    /// <summary>
    /// The disk space, in bytes, that commands which add no data must leave free, in place of <see cref="LeavesFree"/>. It is null if the node has no
    /// key-value store, in which case no command is known to add no data.
    /// </summary>
    internal long? DeletionsLeaveFree { get; set; }

    /// <summary>
    /// Whether the batch's commands add no data according to the application's state machines, which the log cannot query. Such commands are treated as
    /// deletions.
    /// </summary>
    internal bool AddsNoData { get; set; }

    /// <summary>
    /// Gets or sets whether a snapshot is being written concurrently, and is using some of the disk space that is reserved for it (<see cref="LeavesFree"/>).
    /// </summary>
    public bool IsBesideSnapshot { get; set; }

    /// <summary>
    /// Gets or sets the index up to which the log is known to be committed once this batch and all earlier ones are written, or 0 if unknown.
    /// </summary>
    /// <remarks>
    /// This value does not need a write of its own. The storage may record it with other data, but not before the entries up to this index are durable. A clean
    /// shutdown ends with a batch that contains only this value.
    /// </remarks>
    public long Committed { get; set; }

    /// <summary>Gets the number of entries in <see cref="Entries"/>.</summary>
    public int EntryCount { get; private set; }

    /// <summary>Gets whether any of the entries is a membership entry.</summary>
    public bool HasMembership { get; private set; }

    /// <summary>Gets whether any of the entries is a client command or a session registration, rather than an entry that the cluster itself needs.</summary>
    public bool HasCommands { get; private set; }

    /// <summary>Gets the entries to append, in index order and without gaps.</summary>
    public ReadOnlySpan<Entry> Entries => _entries.AsSpan(0, EntryCount);

    /// <summary>
    /// Gets whether the batch has no hard state, truncation, prefix removal, change of <see cref="Recovery"/>, new entries or replacements for corrupted
    /// entries to write.
    /// </summary>
    public bool IsEmpty => HardState is null && TruncateFrom is null && DropBefore is null && Recovery is null && EntryCount == 0 && Fills.Count == 0;

    /// <summary>Adds an entry to the batch. Its index must directly follow that of the previous entry in the batch.</summary>
    public void Add(in Entry entry)
    {
        Invariant.Holds(EntryCount == 0 || _entries[EntryCount - 1].Index + 1 == entry.Index, "a persist batch has no gaps");
        if (EntryCount == _entries.Length) Array.Resize(ref _entries, EntryCount * 2);
        UpdateFlagsFor(entry.Kind);
        _entries[EntryCount++] = entry;
    }

    /// <summary>
    /// Records that the log is truncated from <paramref name="fromIndex"/> on. Entries of this batch at or after that index have not reached the disk yet, and
    /// are removed from the batch.
    /// </summary>
    public void Truncate(long fromIndex)
    {
        while (EntryCount > 0 && _entries[EntryCount - 1].Index >= fromIndex) _entries[--EntryCount] = default;
        if (EntryCount == 0) TruncateFrom = Math.Min(TruncateFrom ?? fromIndex, fromIndex);

        // Recompute the flags, so that removed commands do not make the rest of the batch wait for disk space.
        HasMembership = HasCommands = false;
        foreach (ref readonly Entry entry in Entries) UpdateFlagsFor(entry.Kind);
    }

    /// <summary>Clears the batch for reuse, and releases its references to the payloads.</summary>
    public void Reset()
    {
        _entries.AsSpan(0, EntryCount).Clear();
        EntryCount = 0;
        HasMembership = false;
        HasCommands = false;
        LeavesFree = 0;
        FullBelow = 0;
        IsBesideSnapshot = false;
        DeletionsLeaveFree = null;
        AddsNoData = false;
        HardState = null;
        TruncateFrom = null;
        RestartsAfter = 0;
        DropBefore = null;
        Recovery = null;
        Fills.Clear();
        FilledThrough = 0;
        Committed = 0;
        Ticket = 0;
    }

    private void UpdateFlagsFor(EntryKind kind)
    {
        HasMembership |= kind == EntryKind.Membership;
        HasCommands |= kind is EntryKind.Command or EntryKind.RegisterSession;
    }
}
