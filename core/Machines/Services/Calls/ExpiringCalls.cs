using System.Collections.Immutable;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// The calls of one type that a leader may give up when their time is over (U12). Two kinds of call are spared: a call whose outcome the leader has, and a call
/// of an earlier term, until an attempt of this leader has failed. An earlier leader may have had that call's outcome. It is immutable, because the
/// <see cref="CallQueue"/> makes it and the loop reads it.
/// </summary>
/// <param name="TermStartIndex">Of the leader's first entry.</param>
/// <param name="Newest">The newest call that the queue has come to. Later calls of this term have had no attempt, and so no outcome.</param>
/// <param name="Known">Those up to <paramref name="Newest"/> that may be given up. Some may have ended already.</param>
internal sealed record ExpiringCalls(long TermStartIndex, CallId Newest, ImmutableSortedSet<CallId> Known)
{
    /// <summary>Before the leader has tried any call.</summary>
    public static ExpiringCalls At(long termStartIndex) => new(termStartIndex, new CallId("", termStartIndex, 0), ImmutableSortedSet.Create(PendingCalls.ByAge));

    /// <summary>Oldest first.</summary>
    public IEnumerable<PendingCall> Among(PendingCalls pending, string message) =>
        Known.Select(pending.Find).OfType<PendingCall>().Concat(pending.After(message, Newest));

    /// <summary>The queue has come to a call, which has no outcome.</summary>
    public ExpiringCalls WithNew(CallId id) => id.Index < TermStartIndex ? this : UpTo(id).With(id);

    /// <summary>The queue has come to a call.</summary>
    public ExpiringCalls UpTo(CallId id) => PendingCalls.ByAge.Compare(id, Newest) > 0 ? this with { Newest = id } : this;

    public ExpiringCalls With(CallId id) => this with { Known = Known.Add(id) };

    public ExpiringCalls Without(CallId id) => this with { Known = Known.Remove(id) };
}
