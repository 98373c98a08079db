using System.Buffers;
using System.Text;
using DEngine.Protocol.KeyValue;

namespace DEngine.Protocol.Services;

/// <summary>
/// A node's response to a <see cref="ServiceRead"/>. The wire format is <c>[20][u8 kind][fields]</c>. No response from the store begins with that byte.
/// </summary>
internal abstract record ServiceResponse
{
    private const byte Mark = 0x20;

    // These values are sent on the wire, and must never change.
    private const byte ResultKind = 0, EventsKind = 1, FailureKind = 2;

    public static bool IsIn(ReadOnlySpan<byte> bytes) => bytes is [Mark, ..];

    /// <summary>Parses a response, or returns null if the bytes are not a valid one. The result refers to the bytes without copying them.</summary>
    public static ServiceResponse? TryRead(ReadOnlyMemory<byte> bytes)
    {
        var fields = new FieldReader(bytes);
        fields.Require(fields.Byte() == Mark);
        ServiceResponse read = fields.Byte(max: FailureKind) switch
        {
            ResultKind => new Result(fields.Bytes()),
            EventsKind => new Events(new EventPage(
                (EventPageStatus)fields.Byte((byte)EventPageStatus.OtherHistory), fields.List(int.MaxValue, ReadEvent), ServiceRead.ReadPosition(fields),
                ServiceRead.ReadPosition(fields))),
            _ => new Failure(ServiceRead.ReadName(fields), Encoding.UTF8.GetString(fields.Bytes().Span), fields.Flags(1)[0]),
        };
        return fields.IsComplete ? read : null;
    }

    public ReadOnlyMemory<byte> Encode()
    {
        var bytes = new ArrayBufferWriter<byte>();
        Write(new FieldWriter(bytes).Byte(Mark));
        return bytes.WrittenMemory;
    }

    protected abstract void Write(FieldWriter fields);

    private static StoredEvent ReadEvent(FieldReader fields) =>
        new(ServiceRead.ReadPosition(fields), fields.Number(min: 0), fields.Number(), ServiceRead.ReadName(fields), fields.Bytes());

    /// <summary>The result of a query.</summary>
    internal sealed record Result(ReadOnlyMemory<byte> Json) : ServiceResponse
    {
        protected override void Write(FieldWriter fields) => fields.Byte(ResultKind).Bytes(Json.Span);
    }

    /// <summary>
    /// A page that the node has already validated, so its status is never <see cref="EventPageStatus.Future"/>. Unless the status is Ok, its next position is
    /// the one before the oldest event.
    /// </summary>
    internal sealed record Events(EventPage Page) : ServiceResponse
    {
        protected override void Write(FieldWriter fields)
        {
            fields.Byte(EventsKind).Byte((byte)Page.Status).Number(Page.Events.Count);
            foreach (StoredEvent stored in Page.Events)
                ServiceRead.WriteName(ServiceRead.WritePosition(fields, stored.Position).Numbers(stored.Index, stored.DateMs), stored.Name)
                    .Bytes(stored.Json.Span);
            ServiceRead.WritePosition(ServiceRead.WritePosition(fields, Page.Next), Page.Newest);
        }
    }

    /// <summary>An exception, encoded for a native client.</summary>
    /// <param name="Code">One of <see cref="ErrorCodes"/>, or <see cref="HandlerThrew"/>.</param>
    /// <param name="Message">The human-readable message. If a handler threw, it has the same format as the body of <see cref="ServiceStatus.Failed"/>.</param>
    /// <param name="IsNodeLocal">Whether the failure is specific to this node, so that another member can serve the request.</param>
    internal sealed record Failure(string Code, string Message, bool IsNodeLocal = false) : ServiceResponse
    {
        public const string HandlerThrew = "apply_failed";

        protected override void Write(FieldWriter fields) =>
            ServiceRead.WriteName(fields.Byte(FailureKind), Code).Bytes(Encoding.UTF8.GetBytes(Message)).Flags(IsNodeLocal);
    }
}
