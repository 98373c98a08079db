using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Tests.Shared;
using Xunit.Sdk;

namespace DEngine.Core.Tests.PropertyTests.StateMachines;

/// <summary>
/// Sends valid and corrupt commands to a JSON state machine with custom options. A command omits default values, garbage gets an error reply, and
/// a command from another version stops the node (U1). A state that JSON would change cannot be snapshotted (U4).
/// </summary>
internal static class JsonMachineProperty
{
    private const int Rounds = 24;

    public static void Run(DeterministicRandom random)
    {
        var dice = new TestDice(random);
        var machine = new HoldingMachine<string>("", new JsonSerializerOptions());
        for (int round = 0; round < Rounds; round++)
        {
            var command =
                new Setting(dice.Below(2), dice.OneOf<int?>(null, 0, 1), dice.OneOf(0, 1, double.NaN),
                    dice.OneOf(null, "", "a"), new(dice.Below(2)), dice.Below(2));
            byte[] bytes = machine.Encode(command);
            CheckEncoding(command, bytes);
            TryBytes(machine, bytes, dice);
        }

        byte[] piece = [(byte)dice.Between(2, 255), .. "\"\""u8];
        Expect(Thrown.By<InvalidDataException>(() => machine.BeginRestore().Read(piece)) is not null, "takes the snapshot of another kind of machine");

        // A lone surrogate is not valid Unicode, and feature level 0.1 cannot write it.
        string text = new([(char)dice.OneOf(0x61, 0xD800, 0xDFFF)]);
        Expect(new HoldingMachine<string>(text).State == text, "is wrong about its first state");
        Expect(Thrown.By<NotSupportedException>(() => _ = new HoldingMachine<int[]>([dice.Below(9)])) is not null, "takes a state that may change in place");
        (machine.Next, machine.Level) = (text, FeatureLevel.First);
        machine.Apply(new ApplyContext(1), machine.Encode(new Setting()), new StrictWriter());
        machine.Publish(1);
        using IStateCapture capture = machine.Capture();
        Expect(Thrown.By<CaptureFailedException>(() => capture.WriteNext(new StrictWriter())) is null == (text == "a"), "is wrong about a snapshot");
    }

    public static void CheckEncoding(Setting command, byte[] bytes)
    {
        (string Name, bool IsUsed)[] members =
        [
            ("Count", command.Count != 0), ("Limit", command.Limit is not null), ("Ratio", command.Ratio != 1), ("Note", command.Note is not null),
            ("Wait", command.Wait != default), ("Needed", true),
        ];
        string json = Encoding.UTF8.GetString(bytes.AsSpan(..^sizeof(uint)));
        Expect(members.All(member => json.Contains(member.Name, StringComparison.Ordinal) == member.IsUsed), $"writes {command} as {json}");
    }

    private static void TryBytes(HoldingMachine<string> machine, byte[] command, TestDice dice)
    {
        int kind = dice.Below(6);
        byte[] json = kind switch
        {
            0 => [],
            1 => [.. "null"u8],
            2 => [.. "{\"Newer\":1,"u8, .. command[1..^sizeof(uint)]],
            _ => command[..^sizeof(uint)],
        };
        byte[] bytes = [.. json, .. BitConverter.GetBytes(Crc32C.Compute(json) + (kind == 3 ? 1u : 0))];
        if (kind == 0) bytes = bytes[..dice.Between(2, 4)];
        Expect(machine.CanApply(bytes) == kind > 3, $"is wrong about taking {Convert.ToHexString(bytes)}");
        var reply = new StrictWriter();
        bool stops = Thrown.By<InvalidDataException>(() => machine.Apply(new ApplyContext(1), bytes, reply)) is not null;
        Expect(stops == (kind == 2) && reply.Take() is [(byte)'!', ..] == kind is 0 or 3, $"is wrong about applying {Convert.ToHexString(bytes)}");
    }

    private static void Expect(bool holds, string what)
    {
        if (!holds) throw new XunitException($"a JSON state machine {what}");
    }

    internal sealed record Setting(
        int Count = 0, int? Limit = null, double Ratio = 1, string? Note = null, TimeSpan Wait = default, [property: JsonRequired] int Needed = 0);

    private sealed class HoldingMachine<TState> : JsonStateMachine<TState, Setting, int>
    {
        public HoldingMachine(TState initial, JsonSerializerOptions? json = null)
            : base(initial, json) => Next = initial;

        /// <summary>The state that the next command produces.</summary>
        public TState Next { get; set; }

        protected override (TState State, int Reply) Apply(TState state, Setting command, ApplyContext context) => (Next, 0);
    }
}
