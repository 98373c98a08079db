using DEngine.Protocol.KeyValue;

namespace DEngine;

/// <summary>Options that control which changes a watch delivers.</summary>
public sealed record KeyWatchOptions
{
    /// <summary>
    /// Gets the first revision to deliver. The default, 0, delivers the changes made after the watch is established, which is when <c>OpenWatchAsync</c>
    /// completes or the first empty batch arrives (see <see cref="WithProgress"/>). A write that is sent before then may be missed.
    /// </summary>
    public long FromRevision { get; init; }

    /// <summary>Gets whether each event includes the key's previous entry.</summary>
    public bool WithPrevious { get; init; }

    /// <summary>Gets whether put events are filtered out.</summary>
    public bool SkipPuts { get; init; }

    /// <summary>Gets whether delete events are filtered out.</summary>
    public bool SkipDeletes { get; init; }

    /// <summary>
    /// Gets whether the watch delivers progress batches, which have no events: one when the watch is established, and others periodically while no change
    /// matches.
    /// </summary>
    public bool WithProgress { get; init; }

    /// <summary>
    /// Gets whether the watch fails with <c>NoLeaderException</c> or <c>NotReadyException</c> when, for several seconds, no node has responded or the node that
    /// serves the watch has not caught up with a leader, so that the watch may have missed changes. By default, a watch waits silently through an outage.
    /// </summary>
    public bool EndWhenStale { get; init; }

    /// <summary>The handle through which the reader queries its running watch. It is not sent on the wire.</summary>
    internal WatchHandle? Handle { get; init; }

    /// <summary>The probe through which a reader inside the node follows the watch's progress. It is not sent on the wire.</summary>
    internal IWatchProbe? Probe { get; init; }

    /// <summary>
    /// Whether the reader is one of the node's front ends, which can send batches directly from the history (see <see cref="WatchBatch.Unread"/>). It is not
    /// sent on the wire.
    /// </summary>
    internal bool LeavesLongUnread { get; init; }

    /// <summary>Whether the watch ends without an exception if it is cancelled while it waits for events.</summary>
    internal bool EndsQuietly { get; init; }

    /// <summary>
    /// Whether a watch "from now" starts after what its node has applied, as in etcd, instead of catching up with the leader first. It is not sent on the wire.
    /// </summary>
    internal bool StartsLocally { get; init; }
}

/// <summary>The changes in one revision that match a watch, in the order in which they were made.</summary>
/// <param name="Revision">
/// The revision of this batch. Unless <see cref="More"/> is true, all changes up to it have been delivered, and you can resume the watch from the next
/// revision.
/// </param>
/// <param name="Events">The changes. The list is empty if the batch only reports progress.</param>
public sealed record WatchBatch(long Revision, IReadOnlyList<KeyEvent> Events)
{
    /// <summary>Gets whether the next batch continues this revision, because the revision has more than 10,000 events or 4 MiB of data.</summary>
    public bool More => Offset > 0;

    /// <summary>The number of the revision's changes, matching or not, that precede the next batch, or 0 if the revision is complete.</summary>
    internal int Offset { get; init; }

    /// <summary>
    /// Replaces <see cref="Events"/> if the watch's <see cref="IResponseMemory"/> declined to hold them. It is set either for all batches of a revision, or for
    /// none.
    /// </summary>
    internal UnreadEvents? Unread { get; init; }
}

/// <summary>Specifies the kind of change that was made to a key.</summary>
public enum KeyEventType
{
    /// <summary>The key was created or updated.</summary>
    Put,

    /// <summary>The key was deleted, either explicitly or because its lease ended.</summary>
    Delete,
}

/// <summary>A change to one key, as delivered by a watch.</summary>
/// <param name="Type">The kind of change. A key that is removed because its lease ended is reported as an ordinary delete.</param>
/// <param name="Entry">The key's entry after the change. For a delete, only the key and the revision are set.</param>
/// <param name="Previous">The key's entry before the change, if it was requested and the key existed; otherwise, null.</param>
public readonly record struct KeyEvent(KeyEventType Type, KeyValueEntry Entry, KeyValueEntry? Previous = null);
