using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>The kind of a <see cref="RecoveryNotice"/>.</summary>
internal enum RecoveryStep : byte
{
    /// <summary>Tells the leader that the sender may have lost entries, and asks for the index that it must catch up to.</summary>
    Request = 0,

    /// <summary>
    /// The leader's response to a request. The node must catch up to <see cref="RecoveryNotice.Last"/>, where the leader's log ended when it first learned of
    /// this recovery.
    /// </summary>
    Target = 1,

    /// <summary>Tells the leader that the recovery has finished.</summary>
    Over = 2,

    /// <summary>Sent to all members when there is no leader. Reports the sender's status, and asks for theirs.</summary>
    Report = 3,

    /// <summary>The response to a <see cref="Report"/>, with the responder's status.</summary>
    Answer = 4,

    /// <summary>
    /// Sent by a leader whose log lacks an entry that the receiver claims is committed. <see cref="RecoveryNotice.Last"/> is the leader's entry at that index,
    /// or the end of its log if the log is shorter.
    /// </summary>
    Contradiction = 5,

    /// <summary>
    /// Tells the leader that the sender has committed entries, up to <see cref="RecoveryNotice.Last"/>, which the leader's log has discarded (Y6). The sender
    /// does not count toward a quorum.
    /// </summary>
    Abandoned = 6,

    /// <summary>
    /// Tells a candidate that a witness has recorded entries up to <see cref="RecoveryNotice.Last"/>, which the candidate lacks and the witness cannot supply.
    /// </summary>
    Witnessed = 7,
}

/// <summary>A message that nodes exchange about a recovery (docs/internals/repair.md).</summary>
/// <param name="Term">The sender's term.</param>
/// <param name="Step">The kind of notice.</param>
/// <param name="Id">
/// The ID of the recovery, which is generated at random at each startup that begins one. In a report, it identifies the request instead, and the response
/// echoes it.
/// </param>
/// <param name="Last">
/// The end of the sender's log. For <see cref="RecoveryStep.Target"/>, it is where the log ended when the leader first learned of the recovery.
/// </param>
/// <param name="Reason">Why the sender is recovering.</param>
/// <param name="KnowsLeader">Whether the sender is the leader, or has heard from a leader within an election timeout.</param>
/// <param name="MayLead">
/// Whether the sender would campaign as soon as it counts toward a quorum again. That requires that it is a voter according to its own log, and that its
/// directory is neither stale nor abandoned.
/// </param>
/// <param name="Sender">The identity of the sender's data directory.</param>
internal readonly record struct RecoveryNotice(
    long Term,
    RecoveryStep Step,
    ulong Id,
    LogPosition Last,
    RecoveryReason Reason,
    bool KnowsLeader,
    bool MayLead,
    NodeIdentity Sender = default)
    : IPeerMessage<RecoveryNotice>
{
    public static MessageKind Kind => MessageKind.RecoveryNotice;

    public TermRule SentIn => TermRule.From(Term);

    public static RecoveryNotice Read(ref BodyReader body)
    {
        var message = new RecoveryNotice(
            body.Term(min: 0),
            body.Enum<RecoveryStep>(),
            body.UInt64(),
            body.Position(),
            body.Enum<RecoveryReason>(),
            body.Boolean(),
            body.Boolean(),
            body.Identity());
        body.Require(message.Last.Term <= message.Term);
        return message;
    }

    public void Write(ref BodyWriter body) =>
        body.Int64(Term).Byte((byte)Step).UInt64(Id).Position(Last).Byte((byte)Reason).Boolean(KnowsLeader).Boolean(MayLead).Identity(Sender);

    public string Describe() => $"term {Term}, {Step}, last {Last}";
}
