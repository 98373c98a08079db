using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Store.Browsing;

/// <summary>One caller's key in the queue of a lock.</summary>
/// <param name="Name">The lock's name.</param>
/// <param name="HoldersMax">
/// The number of callers that may hold the lock at the same time, or null if this caller is a reader, which can share the lock with any number of other
/// readers.
/// </param>
/// <param name="Record">The key.</param>
internal sealed partial record LockQueueEntry(ReadOnlyMemory<byte> Name, int? HoldersMax, Row Record)
{
    /// <summary>What DEngine.Extensions.DistributedLock puts between a lock's name and the lease.</summary>
    [GeneratedRegex(@"/~(?:([0-9]{1,5})|read)\.[0-9a-f]{32}\z")]
    private static partial Regex Ticket { get; }

    /// <param name="stem">The key without the slash and the lease at its end.</param>
    /// <param name="record">The key.</param>
    public static LockQueueEntry Of(ReadOnlyMemory<byte> stem, Row record) =>
        Ticket.Match(Encoding.Latin1.GetString(stem.Span)) is { Success: true } ticket
            ? new(stem[..ticket.Index], ticket.Groups[1].Success ? int.Parse(ticket.Groups[1].ValueSpan, CultureInfo.InvariantCulture) : null, record)
            : new(stem, 1, record);

    /// <param name="queue">The lock's queue, oldest first.</param>
    public static int WaitingIn(LockQueueEntry[] queue) =>
        queue[0].HoldersMax is { } max ? queue.Skip(max).Count() : queue.SkipWhile(static place => place.HoldersMax is null).Count();
}
