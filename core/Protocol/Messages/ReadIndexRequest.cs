using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>A follower asks the leader from which index on it may serve its waiting reads.</summary>
/// <param name="Id">An ID that the follower never reuses. The follower's IDs start from a random value at startup (BUGS R5).</param>
/// <param name="Consistency"><see cref="ReadConsistency.Linearizable"/> or <see cref="ReadConsistency.Lease"/>.</param>
internal readonly record struct ReadIndexRequest(ulong Id, ReadConsistency Consistency) : IPeerMessage<ReadIndexRequest>
{
    private const byte EndorsementTag = 1;

    public static MessageKind Kind => MessageKind.ReadIndexRequest;

    public TermRule SentIn => TermRule.Any;

    /// <summary>An extension field that is sent to a leader which supports it. If it is null, the leader has to confirm its leadership with a quorum.</summary>
    internal Endorsement? Endorsement { get; init; }

    public static ReadIndexRequest Read(ref BodyReader body)
    {
        var message = new ReadIndexRequest(body.UInt64(), body.Enum<ReadConsistency>());
        body.Require(message.Consistency != ReadConsistency.Eventual);
        var fields = new TaggedFields(body.Rest());
        while (fields.TryNext(out byte tag, out ReadOnlySpan<byte> value))
        {
            if (tag != EndorsementTag) continue;
            var field = new BodyReader(value);
            message = message with { Endorsement = new Endorsement(field.Term(), field.Identity()) };
            body.Require(!field.Failed);
        }

        if (!fields.IsComplete) body.Fail(DecodeError.TrailingBytes);
        return message;
    }

    public void Write(ref BodyWriter body)
    {
        body.UInt64(Id).Byte((byte)Consistency);
        if (Endorsement is { } endorsement)
            body.Byte(EndorsementTag).UInt16(Messages.Endorsement.Bytes).Int64(endorsement.Term).Identity(endorsement.Directory);
    }

    public string Describe() => Endorsement is { } endorsement ? $"{Consistency}, endorses term {endorsement.Term}" : $"{Consistency}";
}

/// <summary>The response to a <see cref="ReadIndexRequest"/>.</summary>
/// <param name="Id">Id of the request.</param>
/// <param name="Index">Reads may be served once this index is applied; -1 when the responder is not (or no longer) leader.</param>
internal readonly record struct ReadIndexResponse(ulong Id, long Index) : IPeerMessage<ReadIndexResponse>
{
    public static MessageKind Kind => MessageKind.ReadIndexResponse;

    public TermRule SentIn => TermRule.Any;

    public static ReadIndexResponse Read(ref BodyReader body) => new(body.UInt64(), body.Int64(min: -1));

    public void Write(ref BodyWriter body) => body.UInt64(Id).Int64(Index);

    public string Describe() => Index < 0 ? "refused" : $"index {Index}";
}
