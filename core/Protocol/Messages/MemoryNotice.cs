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
    public static MessageKind Kind => MessageKind.MemoryNotice;

    public TermRule SentIn => TermRule.From(Term);

    /// <summary>
    /// The sender's disk takes no new data. The format has no field for that, so it is an outrun snapshot with an odd size. A leader of release 0.3.0 sees only
    /// the outrun snapshot, and rightly holds puts back if a commit needs this member.
    /// </summary>
    public bool IsOfFullDisk => IsOutgrown && (Bytes & 1) == 1;

    public MemoryNotice OfFullDisk() => this with { Bytes = Bytes | 1, IsOutgrown = true };

    public static MemoryNotice Read(ref BodyReader body) => new(body.Term(), body.Int64(min: 0), body.Int64(min: 0), body.Boolean(), body.Boolean(), body.Boolean());

    public void Write(ref BodyWriter body) => body.Int64(Term).Int64(Bytes).Int64(DataBytes).Boolean(CountsValues).Boolean(IsOutgrown).Boolean(HasPages);

    public string Describe() => $"term {Term}, {DataBytes} of {Bytes} bytes for {(CountsValues ? "data" : "keys")}{(IsOutgrown ? ", outgrown" : "")}";
}
