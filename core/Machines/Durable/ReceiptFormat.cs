using System.Buffers;
using System.Buffers.Binary;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;

namespace DEngine.Core.StateMachine.Durable;

/// <summary>
/// Records one step (the work for one log entry) that has been applied to the files of a durable state machine. It is part of a receipt, which the
/// state machine stores atomically with those changes.
/// </summary>
/// <param name="Index">The index of the step's entry.</param>
/// <param name="Term">The term of that entry.</param>
/// <param name="Fingerprint">See <see cref="FingerprintOf"/>.</param>
/// <param name="Replies">The hash chain over the replica's replies after the step.</param>
/// <param name="Reply">The reply, or null if it was too long for a session to keep.</param>
internal readonly record struct RecordedStep(long Index, long Term, ulong Fingerprint, ulong Replies, ReadOnlyMemory<byte>? Reply)
{
    /// <summary>
    /// Returns a hash that identifies a step. The log position alone is not enough, because an accepted data loss or a restore can reuse a position.
    /// </summary>
    public static ulong FingerprintOf(in MachineStep step)
    {
        var hash = default(StateHash);
        hash.Add((ulong)step.Kind);
        hash.Add((ulong)step.Index);
        hash.Add((ulong)step.Context.Term);
        hash.Add(step.Context.History);
        hash.Add(step.Bytes.Span);
        return hash.Value();
    }
}

/// <summary>The fields of a receipt that follow its steps.</summary>
/// <param name="Directory">The <see cref="StateDirectory.Id"/> of the directory for which the receipt was written.</param>
/// <param name="Number">See <see cref="StateReceipt.Number"/>.</param>
/// <param name="StateDigest">The <see cref="IStateMachine.StateDigest"/> after the receipt's steps.</param>
/// <param name="DivergedIndex">The log index of the comparison at which the state differed from the majority's, or 0.</param>
/// <param name="Time">The <see cref="AppliedEntry.Time"/> of the receipt's last step, if it has any steps.</param>
/// <param name="Branch">The <see cref="AppliedEntry.Branch"/> of the receipt's last step, if it has any steps.</param>
internal readonly record struct ReceiptFooter(ulong Directory, long Number, ulong StateDigest, long DivergedIndex, TimeSpan Time, ulong Branch)
{
    /// <summary>See <see cref="DurableState.ProvisionalIndex"/>. If the state has not diverged, it is stored negated in place of that index.</summary>
    public long ProvisionalIndex { get; init; }
}

/// <summary>A receipt that has been read back and verified.</summary>
internal sealed record ParsedReceipt(List<RecordedStep> Steps, ReceiptFooter Footer, ulong Checksum);

/// <summary>The bytes of a receipt: its steps, a footer and a checksum. See docs/internals/snapshot-format.md.</summary>
internal static class ReceiptFormat
{
    private const int StepBytes = (4 * sizeof(long)) + sizeof(int);
    private const int FooterBytes = 6 * sizeof(long);
    private const int NoReply = -1;

    public static void WriteStep(ArrayBufferWriter<byte> receipt, in MachineStep step, ulong replies, ReadOnlySpan<byte> reply)
    {
        bool isKept = reply.Length <= NamedStateMachine.ReplyBytesMax;
        WriteNumbers(receipt, [(ulong)step.Index, (ulong)step.Context.Term, RecordedStep.FingerprintOf(step), replies]);
        BinaryPrimitives.WriteInt32LittleEndian(receipt.GetSpan(sizeof(int)), isKept ? reply.Length : NoReply);
        receipt.Advance(sizeof(int));
        if (isKept) receipt.Write(reply);
    }

    /// <returns>The checksum of the receipt.</returns>
    public static ulong WriteFooter(ArrayBufferWriter<byte> receipt, in ReceiptFooter footer)
    {
        long divergence = footer.DivergedIndex > 0 ? footer.DivergedIndex : -footer.ProvisionalIndex;
        WriteNumbers(receipt, [footer.Directory, (ulong)footer.Number, footer.StateDigest, (ulong)divergence]);
        WriteNumbers(receipt, [(ulong)footer.Time.Ticks, footer.Branch]);
        ulong checksum = ChecksumOf(receipt.WrittenSpan);
        WriteNumbers(receipt, [checksum]);
        return checksum;
    }

    /// <returns>Null if the bytes are not an intact receipt.</returns>
    public static ParsedReceipt? TryRead(ReadOnlyMemory<byte> bytes)
    {
        int end = bytes.Length - FooterBytes - sizeof(ulong);
        if (end < 0) return null;
        ReadOnlySpan<byte> footer = bytes.Span[end..];
        ulong checksum = NumberAt(footer, 6);
        if (checksum != ChecksumOf(bytes.Span[..^sizeof(ulong)])) return null;

        List<RecordedStep> steps = [];
        for (ReadOnlyMemory<byte> rest = bytes[..end]; !rest.IsEmpty;)
        {
            ReadOnlySpan<byte> fields = rest.Span;
            if (fields.Length < StepBytes) return null;
            int length = BinaryPrimitives.ReadInt32LittleEndian(fields[(StepBytes - sizeof(int))..]);
            if (length < NoReply || length > fields.Length - StepBytes) return null;
            ReadOnlyMemory<byte>? reply = length == NoReply ? default(ReadOnlyMemory<byte>?) : rest.Slice(StepBytes, length);
            steps.Add(new RecordedStep((long)NumberAt(fields, 0), (long)NumberAt(fields, 1), NumberAt(fields, 2), NumberAt(fields, 3), reply));
            rest = rest[(StepBytes + Math.Max(length, 0))..];
        }

        long divergence = (long)NumberAt(footer, 3);
        var parsed = new ReceiptFooter(
            Directory: NumberAt(footer, 0), Number: (long)NumberAt(footer, 1), StateDigest: NumberAt(footer, 2), DivergedIndex: Math.Max(divergence, 0),
            Time: new TimeSpan((long)NumberAt(footer, 4)), Branch: NumberAt(footer, 5));
        return new ParsedReceipt(steps, parsed with { ProvisionalIndex = Math.Max(-divergence, 0) }, checksum);
    }

    private static ulong NumberAt(ReadOnlySpan<byte> bytes, int place) => BinaryPrimitives.ReadUInt64LittleEndian(bytes[(place * sizeof(ulong))..]);

    private static void WriteNumbers(ArrayBufferWriter<byte> receipt, ReadOnlySpan<ulong> numbers)
    {
        foreach (ulong number in numbers)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(receipt.GetSpan(sizeof(ulong)), number);
            receipt.Advance(sizeof(ulong));
        }
    }

    private static ulong ChecksumOf(ReadOnlySpan<byte> bytes)
    {
        var hash = default(StateHash);
        hash.Add(bytes);
        return hash.Value();
    }
}
