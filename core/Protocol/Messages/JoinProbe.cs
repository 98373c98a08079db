using System.ComponentModel;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>A leader tries the way to a node before it enters the node's address into the log. The node sends it back with what its file says.</summary>
/// <param name="Id">Chosen by the leader, one for each order.</param>
/// <param name="Address">The node's own; null in the leader's question.</param>
/// <param name="IsReadOnly">The node is never to vote.</param>
/// <param name="IsPromotable">The node is to vote when it has caught up.</param>
/// <param name="IsWitness">The node keeps no data.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct JoinProbe(ulong Id, string? Address = null, bool IsReadOnly = false, bool IsPromotable = false, bool IsWitness = false)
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
