using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>AppendEntries (Raft §5.3). The entries are attached.</summary>
/// <param name="Term">The leader's term.</param>
/// <param name="Previous">Position of the entry just before the first one sent.</param>
/// <param name="CommitIndex">The leader's commit index.</param>
/// <param name="Round">Latest confirmation round that this message takes part in (ReadIndex, lease, check-quorum); echoed.</param>
/// <param name="EntryCount">How many entries follow <paramref name="Previous"/>; 0 for a probe.</param>
internal readonly record struct AppendRequest(long Term, LogPosition Previous, long CommitIndex, long Round, int EntryCount) : IPeerMessage<AppendRequest>
{
    public static MessageKind Kind => MessageKind.AppendRequest;

    // A leader that was deposed later in the same pass must not send this message, because its log may have been truncated.
    public TermRule SentIn => TermRule.Only(Term);

    public static AppendRequest Read(ref BodyReader body)
    {
        var message = new AppendRequest(body.Term(), body.Position(), body.Int64(min: 0), body.Int64(min: 0), body.Int32(min: 0));
        body.Require(message.Previous.Term <= message.Term);
        body.Entries(message.Previous, message.EntryCount, termMax: message.Term);
        return message;
    }

    public void Write(ref BodyWriter body) => body.Int64(Term).Position(Previous).Int64(CommitIndex).Int64(Round).Entries(Previous, EntryCount);

    public string Describe() => $"term {Term}, after {Previous}, entries {EntryCount}, commit {CommitIndex}";
}

/// <summary>Acknowledges that the follower has all entries up to <paramref name="Match"/>, with the durability that it promises.</summary>
/// <param name="Term">The follower's term.</param>
/// <param name="Match">
/// The last entry up to which the follower claims to match the leader. The leader verifies this against its own log before it trusts the message (Y6).
/// </param>
/// <param name="Round">
/// The <see cref="AppendRequest.Round"/> of the request. It is negative if the follower does not count toward a quorum, which means that it received the round
/// but does not confirm it.
/// </param>
/// <param name="Recovery">The ID of the follower's recovery, during which it does not count toward a quorum, or 0 if it is not recovering.</param>
/// <param name="Follower">The identity of the follower's data directory.</param>
internal readonly record struct AppendAccepted(long Term, LogPosition Match, long Round, ulong Recovery = 0, NodeIdentity Follower = default)
    : IPeerMessage<AppendAccepted>
{
    public static MessageKind Kind => MessageKind.AppendAccepted;

    public TermRule SentIn => TermRule.Only(Term);

    public static AppendAccepted Read(ref BodyReader body)
    {
        var message = new AppendAccepted(body.Term(), body.Position(), body.Int64(min: -BodyReader.NumberMax), body.UInt64(), body.Identity());
        body.Require(message.Match.Term <= message.Term);
        return message;
    }

    public void Write(ref BodyWriter body) => body.Int64(Term).Position(Match).Int64(Round).UInt64(Recovery).Identity(Follower);

    public string Describe() => $"term {Term}, match {Match}";

    /// <summary>
    /// Merges two acknowledgments, and keeps the higher match within a term. A delayed duplicate of an old append is acknowledged last, and must not lower the
    /// match. For example, a match of 9 followed by a match of 4 acknowledges 9.
    /// </summary>
    public static AppendAccepted Renew(in AppendAccepted earlier, in AppendAccepted later) =>
        earlier.Term == later.Term && earlier.Match > later.Match ? later with { Match = earlier.Match } : later;
}

/// <summary>The follower's log does not hold the request's previous position.</summary>
/// <param name="Term">The follower's term.</param>
/// <param name="PreviousIndex">The index of the request's previous position. It is echoed so that the leader can recognize stale rejections (BUGS L8).</param>
/// <param name="Hint">
/// Where the two logs may still agree: the follower's last entry at or below the request's previous index whose term is not above the
/// term asked for. The leader skips whole terms with it (Raft §5.3, last paragraphs).
/// </param>
/// <param name="Round">The <see cref="AppendRequest.Round"/> of the request. Even a rejection confirms the leadership.</param>
/// <param name="Follower">The identity of the follower's data directory.</param>
internal readonly record struct AppendRejected(long Term, long PreviousIndex, LogPosition Hint, long Round, NodeIdentity Follower = default)
    : IPeerMessage<AppendRejected>
{
    public static MessageKind Kind => MessageKind.AppendRejected;

    public TermRule SentIn => TermRule.From(Term);

    public static AppendRejected Read(ref BodyReader body) =>
        new(body.Term(), body.Int64(min: 0), body.Position(), body.Int64(min: -BodyReader.NumberMax), body.Identity());

    public void Write(ref BodyWriter body) => body.Int64(Term).Int64(PreviousIndex).Position(Hint).Int64(Round).Identity(Follower);

    public string Describe() => $"term {Term}, not after {PreviousIndex}, hint {Hint}";
}
