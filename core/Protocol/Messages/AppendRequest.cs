using System.ComponentModel;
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
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct AppendRequest(long Term, LogPosition Previous, long CommitIndex, long Round, int EntryCount) : IPeerMessage<AppendRequest>
{
    public static MessageKind Kind => MessageKind.AppendRequest;

    // A leader that was deposed later in the same pass has nothing to say any more, and its log may have been cut.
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

/// <summary>The follower holds, as durably as it promises, everything up to <paramref name="Match"/>.</summary>
/// <param name="Term">The follower's term.</param>
/// <param name="Match">
/// The last entry up to which it claims to agree with the leader. The leader compares it with its own log before it believes anything (Y6).
/// </param>
/// <param name="Round">As in <see cref="AppendRequest.Round"/>; negative of a follower that does not count: it has heard the round, and confirms
/// nothing.</param>
/// <param name="Recovery">0: it counts. Else the follower is recovering, and this is that recovery's id: it does not count.</param>
/// <param name="Follower">The follower's directory.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct AppendAccepted(long Term, LogPosition Match, long Round, ulong Recovery = 0, NodeIdentity Follower = default)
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

    /// <summary>A late copy of an old append is acknowledged last and takes nothing back. Match of 9, then of 4: 9 is acknowledged.</summary>
    public static AppendAccepted Renew(in AppendAccepted earlier, in AppendAccepted later) =>
        earlier.Term == later.Term && earlier.Match > later.Match ? later with { Match = earlier.Match } : later;
}

/// <summary>The follower's log does not hold the request's previous position.</summary>
/// <param name="Term">The follower's term.</param>
/// <param name="PreviousIndex">Index of the request's previous position, echoed so that stale refusals are told apart (BUGS L8).</param>
/// <param name="Hint">
/// Where the two logs may still agree: the follower's last entry at or below the request's previous index whose term is not above the
/// term asked for. The leader skips whole terms with it (Raft §5.3, last paragraphs).
/// </param>
/// <param name="Round">As in <see cref="AppendRequest.Round"/>: even a refusal confirms the leader.</param>
/// <param name="Follower">The follower's directory.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct AppendRejected(long Term, long PreviousIndex, LogPosition Hint, long Round, NodeIdentity Follower = default)
    : IPeerMessage<AppendRejected>
{
    public static MessageKind Kind => MessageKind.AppendRejected;

    public TermRule SentIn => TermRule.From(Term);

    public static AppendRejected Read(ref BodyReader body) =>
        new(body.Term(), body.Int64(min: 0), body.Position(), body.Int64(min: -BodyReader.NumberMax), body.Identity());

    public void Write(ref BodyWriter body) => body.Int64(Term).Int64(PreviousIndex).Position(Hint).Int64(Round).Identity(Follower);

    public string Describe() => $"term {Term}, not after {PreviousIndex}, hint {Hint}";
}
