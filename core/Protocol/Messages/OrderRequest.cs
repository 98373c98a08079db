using DEngine.Protocol.Access;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Members;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>Asks the leader to take the next step of an admin request.</summary>
/// <param name="Id">An ID that the sender never reuses. The sender's IDs start from a random value at startup.</param>
/// <param name="Token">
/// The token from the leader's last response, or 0 if there is none. A leader acts only on a token that it issued itself, and only once (Z12).
/// </param>
/// <param name="Order">The admin request.</param>
internal readonly record struct OrderRequest(ulong Id, ulong Token, AdminRequest Order) : IPeerMessage<OrderRequest>
{
    public static MessageKind Kind => MessageKind.OrderRequest;

    public static int ExtraBytesMax => AdminRequest.BytesMax + CallerMark.Size;

    public TermRule SentIn => TermRule.Any;

    /// <summary>
    /// Whether the sender knew that authentication was enabled when it accepted the admin request, and has therefore authorized its caller. Never set below
    /// level 0.2.
    /// </summary>
    internal bool IsChecked { get; init; }

    /// <summary>
    /// The caller that made the admin request, or <c>default</c> if it is not sent. It is sent only to a leader that supports level 0.3, and implies
    /// <see cref="IsChecked"/>.
    /// </summary>
    internal CallerMark Caller { get; init; }

    public static OrderRequest Read(ref BodyReader body)
    {
        OrderRequest read = new(body.UInt64(), body.UInt64(), AdminRequest.Read(ref body));
        if (body.Remaining != CallerMark.Size) return read with { IsChecked = body.OptionalLastFlag() };
        ReadOnlySpan<byte> mark = body.Rest();
        body.Require(CallerMark.IsIn(mark));
        return read with { IsChecked = true, Caller = CallerMark.Take(ref mark) };
    }

    public void Write(ref BodyWriter body)
    {
        body.UInt64(Id).UInt64(Token);
        Order.Write(ref body);
        if (Caller != default) body.Bytes(Caller.ToArray());
        else if (IsChecked) body.Byte(1);
    }

    public string Describe() => $"{Order}";
}

/// <summary>The response to an <see cref="OrderRequest"/>.</summary>
/// <param name="Id">Id of the request.</param>
/// <param name="Token">The token for the next request, or 0 if the responder is not the leader or the response is final.</param>
/// <param name="Answer">The status of the admin request.</param>
internal readonly record struct OrderResponse(ulong Id, ulong Token, AdminResponse Answer) : IPeerMessage<OrderResponse>
{
    public static MessageKind Kind => MessageKind.OrderResponse;

    public static int ExtraBytesMax => BodyReader.AddressBytesMax;

    public TermRule SentIn => TermRule.Any;

    public static OrderResponse Read(ref BodyReader body)
    {
        OrderResponse read = new(body.UInt64(), body.UInt64(), new AdminResponse(body.Enum<AdminStatus>(), new NodeId(body.UInt32()), body.Address()));
        return read.Answer.Status == AdminStatus.Outdated ? read with { Answer = read.Answer with { Level = FeatureLevel.From(body.UInt16()) } } : read;
    }

    public void Write(ref BodyWriter body)
    {
        body.UInt64(Id).UInt64(Token).Byte((byte)Answer.Status).UInt32(Answer.Node.Value).Address(Answer.Address);
        if (Answer.Status == AdminStatus.Outdated) body.UInt16(Answer.Level.Value);
    }

    public string Describe() => Answer.Node.IsNone ? $"{Answer.Status}" : $"{Answer.Status} {Answer.Node}";
}
