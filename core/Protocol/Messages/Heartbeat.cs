using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>
/// Keeps followers from starting an election, carries the commit index, and requests a round of leadership confirmation. It carries no log entries or log
/// position.
/// </summary>
/// <param name="Term">The leader's term.</param>
/// <param name="CommitIndex">The commit index, capped at what the follower is known to have, so that the follower can safely adopt it (BUGS L2).</param>
/// <param name="Round">The confirmation round; fresh for every broadcast, never reused in a term.</param>
internal readonly record struct Heartbeat(long Term, long CommitIndex, long Round) : IPeerMessage<Heartbeat>
{
    public static MessageKind Kind => MessageKind.Heartbeat;

    public TermRule SentIn => TermRule.From(Term);

    /// <summary>The leader's elapsed time, or zero if it is not sent. It is sent from feature level 0.4 on.</summary>
    internal TimeSpan Time { get; init; }

    public static Heartbeat Read(ref BodyReader body)
    {
        var message = new Heartbeat(body.Term(), body.Int64(min: 0), body.Int64(min: 0));
        if (body.Remaining != sizeof(long)) return message;
        TimeSpan time = body.Time();
        body.Require(time != TimeSpan.Zero);
        return message with { Time = time };
    }

    public void Write(ref BodyWriter body)
    {
        body.Int64(Term).Int64(CommitIndex).Int64(Round);
        if (Time != TimeSpan.Zero) body.Time(Time);
    }

    public string Describe() => $"term {Term}, commit {CommitIndex}, round {Round}";
}

/// <summary>The response to a <see cref="Heartbeat"/>.</summary>
/// <param name="Term">The follower's term.</param>
/// <param name="Round">
/// The <see cref="Heartbeat.Round"/> of the request. It is negative if the follower does not count toward a quorum, which means that it received the round but
/// does not confirm it.
/// </param>
/// <param name="Follower">The identity of the follower's data directory.</param>
internal readonly record struct HeartbeatResponse(long Term, long Round, NodeIdentity Follower = default) : IPeerMessage<HeartbeatResponse>
{
    public static MessageKind Kind => MessageKind.HeartbeatResponse;

    public TermRule SentIn => TermRule.From(Term);

    /// <summary>The follower's wall-clock time, or 0 if it is not sent. It is sent only to a leader that supports feature level 0.4.</summary>
    internal long DateMs { get; init; }

    public static HeartbeatResponse Read(ref BodyReader body)
    {
        var message = new HeartbeatResponse(body.Term(), body.Int64(min: -BodyReader.NumberMax), body.Identity());
        if (body.Remaining != EntryDate.Bytes) return message;
        long dateMs = body.Int64(min: 1);
        body.Require(dateMs <= EntryDate.MsMax);
        return message with { DateMs = dateMs };
    }

    public void Write(ref BodyWriter body)
    {
        body.Int64(Term).Int64(Round).Identity(Follower);
        if (DateMs != 0) body.Int64(DateMs);
    }

    public string Describe() => $"term {Term}, round {Round}";
}
