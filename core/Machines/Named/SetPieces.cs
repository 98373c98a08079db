using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Durable;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// The format of the pieces of a <see cref="Named.StateMachineSet"/> in a snapshot, from feature level 0.2. See docs/internals/snapshot-format.md.
/// </summary>
internal static class SetPieces
{
    private const int StepBytesInPiece = 64 << 10;

    /// <summary>The prefix of the piece with the <see cref="MachineRegistry"/>, which precedes all named state machines.</summary>
    public static ReadOnlySpan<byte> Registry => [0xFF, 0xFF, 0xFF, 0xFF, 0, 128];

    /// <summary>The prefix of a piece with steps that the preceding state machine has yet to execute.</summary>
    public static ReadOnlySpan<byte> Steps => [0xFF, 0xFF, 0xFF, 0xFF, 0, 129];

    /// <summary>
    /// The prefix of the piece with the <see cref="Named.StateMachineSet.AbandonedTerm"/>, which follows the registry. Used from feature level 0.9.
    /// </summary>
    public static ReadOnlySpan<byte> AbandonedTerm => [0xFF, 0xFF, 0xFF, 0xFF, 0, 130];

    /// <summary>Returns the first piece of a state machine's part.</summary>
    public static byte[] WriteHeader(byte[] prefix, ImageHeader header, bool hasSteps) => Fields.Write(prefix, writer =>
    {
        header.Write(writer);
        writer.Write(hasSteps);

        // Releases without durable state machines reject a piece with further bytes, so they cannot mistake it for an empty state.
        header.Files?.Write(writer);
    });

    /// <summary>Returns the pieces that end a part with steps.</summary>
    public static IEnumerable<byte[]> WriteSteps(MachineStep[] steps)
    {
        for (int from = 0, to = 0; from < steps.Length; from = to)
        {
            for (int bytes = 0; to < steps.Length && bytes < StepBytesInPiece; to++) bytes += steps[to].Bytes.Length + MachineStep.OverheadBytes;
            MachineStep[] some = steps[from..to];
            yield return Fields.Write(Steps, writer => writer.WriteList(some, step => step.Write(writer)));
        }
    }

    /// <param name="piece">A piece that starts with <see cref="Steps"/>.</param>
    public static IReadOnlyList<MachineStep> ReadSteps(ReadOnlySpan<byte> piece) =>
        Fields.Read(piece[Steps.Length..], static reader => reader.ReadList(() => MachineStep.Read(reader)));

    public static (ImageHeader Header, bool HasSteps) ReadHeader(ReadOnlySpan<byte> bytes) => Fields.Read(bytes, reader =>
    {
        (ImageHeader header, bool hasSteps) = (ImageHeader.Read(reader), reader.ReadBoolean());
        return (reader.BaseStream.Position < reader.BaseStream.Length ? header with { Files = StateReference.Read(reader) } : header, hasSteps);
    });
}
