using DEngine.Protocol.Identity;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>From a member with data to its leader, once in an election timeout and at each change: its memory budget (S5). From feature level 0.3.</summary>
/// <param name="Term">The member's term.</param>
/// <param name="Bytes">The whole budget.</param>
/// <param name="DataBytes">What keys, values and leases may take.</param>
/// <param name="CountsValues">Whether its values are in memory.</param>
/// <param name="IsOutgrown">Writers have outrun its snapshot, and it will soon take no more entries.</param>
/// <param name="HasPages">Its snapshots are checkpoints, which do not grow with history.</param>
internal readonly record struct MemoryNotice(long Term, long Bytes, long DataBytes, bool CountsValues, bool IsOutgrown, bool HasPages) : IPeerMessage<MemoryNotice>
{
    private const byte DiskFullTag = 1;

    public static MessageKind Kind => MessageKind.MemoryNotice;

    public TermRule SentIn => TermRule.From(Term);

    /// <summary>The sender's disk takes no new data. An extension, from feature level 0.5 on.</summary>
    public bool IsDiskFull { get; init; }

    /// <summary>Whether the notice reports a full disk, in either form.</summary>
    public bool ReportsFullDisk => IsDiskFull || (IsOutgrown && (Bytes & 1) == 1);

    /// <summary>The notice as a report of a full disk. Below level 0.5 a released node may read it, which takes an outrun snapshot with an odd size for that.</summary>
    public MemoryNotice OfFullDisk(FeatureLevel level) =>
        level >= FeatureLevel.Fifth ? this with { IsDiskFull = true } : this with { Bytes = Bytes | 1, IsOutgrown = true };

    public static MemoryNotice Read(ref BodyReader body)
    {
        var notice = new MemoryNotice(body.Term(), body.Int64(min: 0), body.Int64(min: 0), body.Boolean(), body.Boolean(), body.Boolean());
        var fields = new TaggedFields(body.Rest());
        while (fields.TryNext(out byte tag, out _)) notice = tag == DiskFullTag ? notice with { IsDiskFull = true } : notice;
        if (!fields.IsComplete) body.Fail(DecodeError.TrailingBytes);
        return notice;
    }

    public void Write(ref BodyWriter body)
    {
        body.Int64(Term).Int64(Bytes).Int64(DataBytes).Boolean(CountsValues).Boolean(IsOutgrown).Boolean(HasPages);
        if (IsDiskFull) TaggedFields.Write(ref body, DiskFullTag, default);
    }

    public string Describe() => $"term {Term}, {DataBytes} of {Bytes} bytes for {(CountsValues ? "data" : "keys")}{(IsOutgrown ? ", outgrown" : "")}{(IsDiskFull ? ", disk full" : "")}";
}
