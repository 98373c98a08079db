using System.Buffers.Binary;
using System.Text;
using DEngine.Protocol.Client;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>
/// A <see cref="Refusal"/> as the reply that goes with a refusing status: <c>[FE][u8 cause]</c> and <see cref="TaggedFields"/>. Releases before 0.5 know two
/// causes, each as a word. Reading is total.
/// </summary>
internal static class RefusalCodec
{
    /// <summary>A subject may quote what a caller has sent, and the refusal must stay small.</summary>
    private const int TextLengthMax = 4096;

    private const byte Mark = 0xFE;

    // On the wire: never renumber.
    private const byte NodeTag = 1, MachineTag = 2, SubjectTag = 3, AmountTag = 4, LimitTag = 5;

    private static ReadOnlySpan<byte> MemoryWord => "memory"u8;

    private static ReadOnlySpan<byte> DeletionWord => "deletion"u8;

    public static byte[] Encode(this Refusal refusal)
    {
        (byte[] machine, byte[] subject) = (BytesOf(refusal.Machine), BytesOf(refusal.Subject));
        Span<byte> bytes = stackalloc byte[2 + (5 * TaggedFields.HeaderBytes) + (3 * sizeof(long)) + machine.Length + subject.Length];
        var body = new BodyWriter(bytes);
        body.Byte(Mark).Byte((byte)refusal.Cause);
        Write(ref body, NodeTag, refusal.Node.Value);
        if (machine.Length > 0) TaggedFields.Write(ref body, MachineTag, machine);
        if (subject.Length > 0) TaggedFields.Write(ref body, SubjectTag, subject);
        Write(ref body, AmountTag, refusal.Amount);
        Write(ref body, LimitTag, refusal.Limit);
        return bytes[..^body.Remaining].ToArray();
    }

    /// <summary>Null: the operation was applied, or may have been.</summary>
    public static Refusal? Read(OperationOutcome outcome, ReadOnlySpan<byte> reply) => StatusOf(outcome) is { } status ? Read(status, reply) : null;

    /// <summary>The status of the refusal behind an outcome; null: there is none.</summary>
    public static CommandStatus? StatusOf(OperationOutcome outcome) => outcome switch
    {
        OperationOutcome.NoLeader => CommandStatus.NoLeader,
        OperationOutcome.Overloaded => CommandStatus.Overloaded,
        OperationOutcome.Malformed => CommandStatus.Malformed,
        OperationOutcome.StorageFull => CommandStatus.StorageFull,
        _ => null,
    };

    /// <summary>The cause alone, without an allocation. The reply to an applied command has none, whatever it looks like.</summary>
    public static RefusalCause CauseIn(CommandStatus status, ReadOnlySpan<byte> reply) => status switch
    {
        _ when IsStated(status, reply) => (RefusalCause)reply[1],
        CommandStatus.Overloaded when reply.SequenceEqual(MemoryWord) => RefusalCause.MemoryInUse,
        CommandStatus.StorageFull when reply.SequenceEqual(MemoryWord) => RefusalCause.MemoryBudget,
        CommandStatus.StorageFull when reply.SequenceEqual(DeletionWord) => RefusalCause.LargeDeletion,
        _ => RefusalCause.Unstated,
    };

    /// <summary>What a node or a client of a release before 0.5 gets in place of a reply. Any reply but a stated refusal stays as it is.</summary>
    public static ReadOnlySpan<byte> ForRelease(CommandStatus status, ReadOnlySpan<byte> reply) => !IsStated(status, reply) ? reply : (RefusalCause)reply[1] switch
    {
        RefusalCause.MemoryInUse or RefusalCause.MemoryBudget or RefusalCause.HeapFull or RefusalCause.EventBound or RefusalCause.FedMachineFull => MemoryWord,
        RefusalCause.LargeDeletion => DeletionWord,

        // The word makes a released session back off after "overloaded", and keeps it from blaming the disk after "storage full".
        >= RefusalCause.LeaseShare and <= RefusalCause.QuotaUndecided => MemoryWord,
        _ => default,
    };

    private static bool IsStated(CommandStatus status, ReadOnlySpan<byte> reply) =>
        status is CommandStatus.NoLeader or CommandStatus.Overloaded or CommandStatus.Malformed or CommandStatus.StorageFull && reply is [Mark, _, ..];

    private static Refusal Read(CommandStatus status, ReadOnlySpan<byte> reply)
    {
        var refusal = new Refusal(status, CauseIn(status, reply)) { IsStated = IsStated(status, reply) };
        for (var fields = new TaggedFields(refusal.IsStated ? reply[2..] : default); fields.TryNext(out byte tag, out ReadOnlySpan<byte> value);)
        {
            refusal = tag switch
            {
                NodeTag => refusal with { Node = new NodeId((uint)NumberIn(value)) },
                MachineTag => refusal with { Machine = Encoding.UTF8.GetString(value) },
                SubjectTag => refusal with { Subject = Encoding.UTF8.GetString(value) },
                AmountTag => refusal with { Amount = NumberIn(value) },
                LimitTag => refusal with { Limit = NumberIn(value) },
                _ => refusal,
            };
        }

        return refusal;
    }

    private static byte[] BytesOf(string text) => text.Length == 0 ? [] : Encoding.UTF8.GetBytes(text, 0, Math.Min(text.Length, TextLengthMax));

    private static long NumberIn(ReadOnlySpan<byte> value) => BinaryPrimitives.TryReadInt64LittleEndian(value, out long number) ? number : 0;

    private static void Write(ref BodyWriter body, byte tag, long number)
    {
        if (number == 0) return;
        Span<byte> value = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(value, number);
        TaggedFields.Write(ref body, tag, value);
    }
}
