using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>
/// Sent by the leader to check that a node is reachable, before it records the node's address in the log. The node sends the probe back with the settings from
/// its configuration file.
/// </summary>
/// <param name="Id">An ID that the leader chooses for each admin request.</param>
/// <param name="Address">The node's own address, or null in the leader's request.</param>
/// <param name="IsReadOnly">Whether the node must never vote.</param>
/// <param name="IsPromotable">Whether the node should become a voter once it has caught up.</param>
/// <param name="IsWitness">Whether the node is a witness, which stores no data.</param>
internal readonly record struct JoinProbe(ulong Id, string? Address = null, bool IsReadOnly = false, bool IsPromotable = false, bool IsWitness = false)
    : IPeerMessage<JoinProbe>
{
    public static MessageKind Kind => MessageKind.JoinProbe;

    public static int ExtraBytesMax => BodyReader.AddressBytesMax;

    public TermRule SentIn => TermRule.Any;

    public static JoinProbe Read(ref BodyReader body)
    {
        var probe = new JoinProbe(body.UInt64(), body.Address(), body.Boolean());
        byte bits = body.Byte();
        body.Require(bits <= 3);
        return probe with { IsPromotable = (bits & 1) != 0, IsWitness = (bits & 2) != 0 };
    }

    public void Write(ref BodyWriter body) => body.UInt64(Id).Address(Address).Boolean(IsReadOnly).Byte((byte)((IsPromotable ? 1 : 0) | (IsWitness ? 2 : 0)));

    public string Describe() => Address is null ? "asks" : $"answers from {Address}";
}
