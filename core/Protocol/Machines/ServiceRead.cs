using System.Buffers;
using System.Text;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;

namespace DEngine.Protocol.Services;

/// <summary>
/// A read request for a service, to which one node responds with a <see cref="ServiceResponse"/>.
/// From wire version 4 on, it may be attached to a query's frame:
/// <c>[20][name of the service][u8 kind][fields]</c>. No store query begins with that byte.
/// </summary>
/// <param name="Service">The name of the state machine.</param>
internal abstract record ServiceRead(string Service)
{
    /// <summary>The maximum size of a query result's JSON.</summary>
    public const int ResultBytesMax = 4 << 20;

    /// <summary>The longest that one request waits for an event.</summary>
    public const int WaitMsMax = 60_000;

    private const byte Mark = 0x20;

    // These values are sent on the wire, and must never change.
    private const byte QueryKind = 0, EventsKind = 1, NewestKind = 2, RejectionKind = 3;

    /// <summary>The consistency with which the node confirms that it is current before it responds, or null if the caller chooses it.</summary>
    public virtual ReadConsistency? Confirmation => null;

    public static bool IsIn(ReadOnlySpan<byte> bytes) => bytes is [Mark, ..];

    /// <summary>Parses a request, or returns null if the bytes are not a valid one. The result refers to the bytes without copying them.</summary>
    public static ServiceRead? TryRead(ReadOnlyMemory<byte> bytes)
    {
        var fields = new FieldReader(bytes);
        fields.Require(fields.Byte() == Mark);
        string service = ReadName(fields);
        ServiceRead read = fields.Byte(max: RejectionKind) switch
        {
            QueryKind => new Query(service, ReadName(fields), fields.Bytes()),
            EventsKind => new Events(service, ReadPosition(fields), TimeSpan.FromMilliseconds(fields.Number(0, WaitMsMax))),
            NewestKind => new Newest(service),
            _ => new Rejection(service, ReadName(fields), fields.Flags(1)[0], fields.Bytes(), (OperationOutcome)fields.Byte()),
        };
        return fields.IsComplete ? read : null;
    }

    public ReadOnlyMemory<byte> Encode()
    {
        var bytes = new ArrayBufferWriter<byte>();
        Write(WriteName(new FieldWriter(bytes).Byte(Mark), Service));
        return bytes.WrittenMemory;
    }

    internal static string ReadName(FieldReader fields)
    {
        ReadOnlySpan<byte> bytes = fields.Bytes().Span;
        string name = bytes.Length <= NamePrefix.NameLengthMax ? Encoding.ASCII.GetString(bytes) : "";
        fields.Require(NamePrefix.IsValid(name));
        return name;
    }

    internal static FieldWriter WriteName(FieldWriter fields, string name) => fields.Bytes(Encoding.ASCII.GetBytes(name));

    internal static EventPosition ReadPosition(FieldReader fields) => new(fields.Number(min: 0), (ulong)fields.Number());

    internal static FieldWriter WritePosition(FieldWriter fields, EventPosition position) => fields.Numbers(position.Number, (long)position.History);

    protected abstract void Write(FieldWriter fields);

    /// <summary>Runs the handler of a query, and returns its result.</summary>
    internal sealed record Query(string Service, string Message, ReadOnlyMemory<byte> Json) : ServiceRead(Service)
    {
        protected override void Write(FieldWriter fields) => WriteName(fields.Byte(QueryKind), Message).Bytes(Json.Span);
    }

    /// <summary>Requests a page of the events after a position. If there are none yet, the node waits for one.</summary>
    internal sealed record Events(string Service, EventPosition After, TimeSpan Wait) : ServiceRead(Service)
    {
        /// <summary>
        /// A remote reader must not keep waiting on a partitioned node. A lease read is enough to rule that out, and saves the leader a heartbeat round.
        /// </summary>
        public override ReadConsistency? Confirmation => ReadConsistency.Lease;

        protected override void Write(FieldWriter fields) => WritePosition(fields.Byte(EventsKind), After).Number((long)Wait.TotalMilliseconds);
    }

    /// <summary>Requests the position of the latest event, which is returned in an empty page.</summary>
    internal sealed record Newest(string Service) : ServiceRead(Service)
    {
        public override ReadConsistency? Confirmation => ReadConsistency.Linearizable;

        protected override void Write(FieldWriter fields) => fields.Byte(NewestKind);
    }

    /// <summary>Asks why a command was rejected. A client of 0.8 sends this if no node has stated a cause. The response is an empty result.</summary>
    internal sealed record Rejection(string Service, string Message, bool HasKey, ReadOnlyMemory<byte> Json, OperationOutcome Outcome) : ServiceRead(Service)
    {
        public override ReadConsistency? Confirmation => ReadConsistency.Eventual;

        protected override void Write(FieldWriter fields) => WriteName(fields.Byte(RejectionKind), Message).Flags(HasKey).Bytes(Json.Span).Byte((byte)Outcome);
    }
}
