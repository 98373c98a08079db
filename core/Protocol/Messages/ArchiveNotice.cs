using DEngine.Protocol.Archive;
using DEngine.Protocol.Log;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>
/// Sent by the leader to the members that store data, to report how much of the log is archived. Used from feature level 0.4 on. It has no response.
/// </summary>
/// <param name="Term">The leader's term.</param>
/// <param name="History">The archive folder that the leader writes to.</param>
/// <param name="Tip">Entries up to this point no longer need to be retained for the archive.</param>
/// <param name="RestorableIndex">The index of the last entry that can be restored, or 0 if none is known.</param>
internal readonly record struct ArchiveNotice(long Term, ArchiveHistory History, ArchivePoint Tip, long RestorableIndex) : IPeerMessage<ArchiveNotice>
{
    public static MessageKind Kind => MessageKind.ArchiveNotice;

    public TermRule SentIn => TermRule.From(Term);

    public static ArchiveNotice Read(ref BodyReader body)
    {
        var notice = new ArchiveNotice(
            body.Term(), new ArchiveHistory(body.UInt64(), body.UInt64(), body.UInt32()),
            new ArchivePoint(body.Position(), body.Time(), body.Int64(min: 1), body.UInt64()), body.Int64(min: 0));
        body.Require(notice.Tip.DateMs <= EntryDate.MsMax);
        return notice;
    }

    public void Write(ref BodyWriter body) => body.Int64(Term).UInt64(History.Root).UInt64(History.Branch).UInt32(History.Number)
        .Position(Tip.Position).Time(Tip.Time).Int64(Tip.DateMs).UInt64(Tip.Digest).Int64(RestorableIndex);

    public string Describe() => $"term {Term}, archived up to {Tip.Position}, restorable up to {RestorableIndex}";
}
