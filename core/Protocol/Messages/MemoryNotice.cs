using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>
/// Reports a member's memory budget to its leader (S5). A member that stores data sends it once per election timeout, and on every change.
/// </summary>
/// <param name="Term">The member's term.</param>
/// <param name="Bytes">The total memory budget, in bytes.</param>
/// <param name="DataBytes">The number of bytes that keys, values and leases may use.</param>
/// <param name="CountsValues">Whether the member keeps its values in memory.</param>
/// <param name="IsOutgrown">Whether writes have outpaced the member's snapshot, so that it will soon stop accepting entries.</param>
/// <param name="HasPages">Whether the member's snapshots are checkpoints, which do not grow with the history.</param>
internal readonly record struct MemoryNotice(long Term, long Bytes, long DataBytes, bool CountsValues, bool IsOutgrown, bool HasPages)
    : IPeerMessage<MemoryNotice>
{
    private const byte DiskFullTag = 1;

    public static MessageKind Kind => MessageKind.MemoryNotice;

    public TermRule SentIn => TermRule.From(Term);

    /// <summary>Whether the sender's disk accepts no new data.</summary>
    public bool IsDiskFull { get; init; }

    /// <summary>
    /// Whether the notice reports a full disk. Below feature level 0.5, release 0.8 does that by setting <see cref="IsOutgrown"/> and making
    /// <see cref="Bytes"/> odd.
    /// </summary>
    public bool ReportsFullDisk => IsDiskFull || (IsOutgrown && (Bytes & 1) == 1);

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

    public string Describe() =>
        $"term {Term}, {DataBytes} of {Bytes} bytes for "
        + $"{(CountsValues ? "data" : "keys")}{(IsOutgrown ? ", outgrown" : "")}{(IsDiskFull ? ", disk full" : "")}";
}
