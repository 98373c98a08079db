using DEngine.Core.Snapshots;
using DEngine.Protocol.Primitives;

namespace DEngine.Testing;

/// <summary>The cases of <see cref="StateMachineConformance"/> that look for data that is lost between a capture and the restore of a new instance.</summary>
internal static class RoundTripCases
{
    private const int FirstCommands = 400;
    private const int GrowingCommandsMax = 60_000;
    private const int GrowingBytesMax = SnapshotFormat.ChunkBytesMax / 4;
    private const int RepeatedCommandsMax = 500;

    /// <summary>A state that grows more slowly than this does not fill two pieces of 64 KiB within <see cref="GrowingCommandsMax"/> commands.</summary>
    private const int GrowthPerCommandMin = 2;

    /// <summary>
    /// Grows the state until its snapshot has two more pieces than at first. A fixed number of pieces would not do, because a state of several sections has
    /// several pieces long before any of them is full.
    /// </summary>
    public static void RestoresManyPieces(StateMachineFixture fixture)
    {
        using MachineUnderTest original = new MachineUnderTest(fixture).Run(FirstCommands);
        List<byte[]> pieces = original.Snapshot();
        for (int wanted = pieces.Count + 2; pieces.Count < wanted && original.Index < GrowingCommandsMax && SizeOf(pieces) < GrowingBytesMax;)
        {
            (long before, int commands) = (SizeOf(pieces), (int)original.Index / 2);
            pieces = original.Run(commands, runLength: FirstCommands).Snapshot();
            if (SizeOf(pieces) - before < GrowthPerCommandMin * commands) break;
        }

        MustSurvive(
            fixture, original, pieces, SampleOfCommands(fixture, (int)original.Index),
            "Check that the snapshot contains the whole state, and that WriteNext and Read neither skip nor repeat an item where one piece ends and the next "
            + "begins.");
    }

    /// <summary>
    /// Restores the state at many points. Some states occur only occasionally, such as a hash table with the free slot of a removed item, so a single restore
    /// can miss them.
    /// </summary>
    public static void RestoresAtAnyPoint(StateMachineFixture fixture)
    {
        using var original = new MachineUnderTest(fixture);
        var random = new DeterministicRandom(7);
        for (int round = 0; round < 12; round++)
        {
            var next = new List<byte[]>();
            while (next.Count < 8) next.Add(fixture.MakeCommand(ref random));
            MustSurvive(
                fixture, original, original.Run(20).Snapshot(), next,
                "Check that the snapshot contains every field at full precision, including the milliseconds of times, and that nothing depends on the order "
                + "of a Dictionary or HashSet, which a restore can change.");
        }
    }

    /// <summary>Pads valid commands beyond the range of an 8-bit and of a 16-bit length. The state machine is free to reject them.</summary>
    public static void RestoresLongCommands(StateMachineFixture fixture)
    {
        var random = new DeterministicRandom(9);
        using MachineUnderTest original = new MachineUnderTest(fixture).Run(50);
        List<byte[]> before = original.Snapshot();
        foreach (int padding in (ReadOnlySpan<int>)[300, 66_000])
        {
            var padded = new List<byte[]>();
            for (int i = 0; i < 6; i++)
            {
                byte[] command = [.. fixture.MakeCommand(ref random), .. Enumerable.Repeat((byte)'x', padding)];
                if (original.Machine.CanApply(command)) padded.Add(command);
            }

            if (padded.Count == 0) continue;
            ApplyAll(original, padded);
            List<byte[]> pieces = original.Snapshot();
            MustSurvive(
                fixture, original, pieces, padded,
                $"The suite had appended {padding} bytes to some commands. Check that every length in the snapshot has enough bits, or reject such commands.");

            // A state machine that makes a record of every byte would need hundreds of megabytes, or too many pieces, for the longer padding.
            if (SizeOf(pieces) - SizeOf(before) > 10L * padding * padded.Count || pieces.Count - before.Count > 4 * padded.Count) return;
        }
    }

    /// <summary>
    /// Restores a new instance, and compares it with the original before and after more commands. Equal snapshots alone prove little: if a capture omits or
    /// rounds a value, so does the capture of the restored state.
    /// </summary>
    private static void MustSurvive(StateMachineFixture fixture, MachineUnderTest original, List<byte[]> pieces, List<byte[]> next, string advice)
    {
        string snapshot = $"the snapshot of entry {original.Index} ({pieces.Count} {(pieces.Count == 1 ? "piece" : "pieces")}, {SizeOf(pieces)} bytes)";
        using var restored = new MachineUnderTest(fixture);
        original.Replies.Clear();
        try
        {
            restored.RestoreFrom(original, pieces);
            MachineComparison.MustBeAlike(original, restored, $"after the second was restored from {snapshot}");
            ApplyAll(original, next);
            ApplyAll(restored, next);
            MachineComparison.MustBeAlike(original, restored, $"after the second was restored from {snapshot} and both applied more commands");
        }
        catch (ConformanceException failure)
        {
            throw new ConformanceException($"{failure.Message} {advice}", failure);
        }
    }

    /// <summary>Returns evenly spaced commands from those that built the state. Applying them again touches items in all of its pieces.</summary>
    private static List<byte[]> SampleOfCommands(StateMachineFixture fixture, int applied)
    {
        var random = new DeterministicRandom(MachineUnderTest.DefaultSeed);
        var sample = new List<byte[]>();
        for (int i = 0, stride = 1 + (applied / RepeatedCommandsMax); i < applied; i++)
        {
            byte[] command = fixture.MakeCommand(ref random);
            if (i % stride == 0) sample.Add([.. command]);
        }

        return sample;
    }

    private static void ApplyAll(MachineUnderTest machine, List<byte[]> commands)
    {
        foreach (byte[] command in commands) machine.Apply(command);
        machine.Publish();
    }

    private static long SizeOf(List<byte[]> pieces) => pieces.Sum(static piece => (long)piece.Length);
}
