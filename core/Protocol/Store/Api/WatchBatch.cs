using DEngine.Protocol.KeyValue;

namespace DEngine;

/// <summary>What a watch delivers.</summary>
public sealed record KeyWatchOptions
{
    /// <summary>
    /// The first revision to deliver; 0: the changes after the watch is established. That is when <c>OpenWatchAsync</c> completes, or the first batch of progress
    /// arrives. A write that is sent earlier may be left out.
    /// </summary>
    public long FromRevision { get; init; }

    /// <summary>Events have the entry that they replace.</summary>
    public bool WithPrevious { get; init; }

    public bool SkipPuts { get; init; }

    public bool SkipDeletes { get; init; }

    /// <summary>Deliver a batch without events when the watch is established, and now and then while nothing matches.</summary>
    public bool WithProgress { get; init; }

    /// <summary>
    /// End with <c>NoLeaderException</c> or <c>NotReadyException</c> after some seconds in which the watch may have missed changes, because no node answers or
    /// its node has lost touch with the leader. Without it, a watch waits through an outage in silence.
    /// </summary>
    public bool EndWhenStale { get; init; }

    /// <summary>Not on the wire.</summary>
    internal WatchHandle? Handle { get; init; }

    /// <summary>Not on the wire.</summary>
    internal IWatchProbe? Probe { get; init; }

    /// <summary>Its reader is a face of the node, which can send batches from history: see <see cref="WatchBatch.Unread"/>. Not on the wire.</summary>
    internal bool LeavesLongUnread { get; init; }

    /// <summary>A watch that is cancelled while it waits for events just ends, and throws no exception.</summary>
    internal bool EndsQuietly { get; init; }
}

/// <summary>The changes of one revision that a watch matches, in the order in which they were made.</summary>
/// <param name="Revision">Everything up to this revision has been delivered, unless <see cref="More"/> is set. To resume, watch from the next one.</param>
/// <param name="Events">Empty: the batch only tells progress.</param>
public sealed record WatchBatch(long Revision, IReadOnlyList<KeyEvent> Events)
{
    /// <summary>The revision has more than 10,000 events or 4 MiB, and the next batch continues it.</summary>
    public bool More => Offset > 0;

    /// <summary>Changes of the revision, matching or not, that lie before the next batch; 0: the revision is complete.</summary>
    internal int Offset { get; init; }

    /// <summary>In place of <see cref="Events"/>, if the watch's <see cref="IAnswerMemory"/> has declined them. Of one revision either all batches have it, or none.</summary>
    internal UnreadEvents? Unread { get; init; }
}

/// <summary>What happened to a key.</summary>
public enum KeyEventType
{
    Put,
    Delete,
}

/// <summary>One change of one key.</summary>
/// <param name="Type">The end of a lease is a delete like any other.</param>
/// <param name="Entry">The key as it is now. Of a delete it has only key and revision.</param>
/// <param name="Previous">What it replaces, if that was asked for and the key existed.</param>
public readonly record struct KeyEvent(KeyEventType Type, KeyValueEntry Entry, KeyValueEntry? Previous = null);
