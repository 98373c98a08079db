using System.ComponentModel;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>Keeps followers following, carries the commit index and asks for a round of confirmation. Says nothing about the log.</summary>
/// <param name="Term">The leader's term.</param>
/// <param name="CommitIndex">Never above what the follower is known to hold, so it is safe to believe (BUGS L2).</param>
/// <param name="Round">The confirmation round; fresh for every broadcast, never reused in a term.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct Heartbeat(long Term, long CommitIndex, long Round) : IPeerMessage<Heartbeat>
{
    public static MessageKind Kind => MessageKind.Heartbeat;

    public TermRule SentIn => TermRule.From(Term);

    /// <summary>The leader's elapsed time, from feature level 0.4 on; zero: not said.</summary>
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

/// <summary>Answer to <see cref="Heartbeat"/>.</summary>
/// <param name="Term">The follower's term.</param>
/// <param name="Round">As in <see cref="Heartbeat.Round"/>; negative of a follower that does not count: it has heard the round, and confirms nothing.</param>
/// <param name="Follower">The follower's directory.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct HeartbeatResponse(long Term, long Round, NodeIdentity Follower = default) : IPeerMessage<HeartbeatResponse>
{
    public static MessageKind Kind => MessageKind.HeartbeatResponse;

    public TermRule SentIn => TermRule.From(Term);

    /// <summary>The follower's wall clock, for a leader that knows feature level 0.4; 0: not said.</summary>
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
