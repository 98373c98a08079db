using System.Text;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Tests.Shared;
using Xunit.Sdk;

namespace DEngine.Core.Tests.PropertyTests.StateMachines;

/// <summary>
/// Builds sets of state machines with random names, with or without a store. A command reaches the machine that it names or stops the node (U1),
/// a snapshot restores each machine's own state or is rejected, and no capture or restore is left open.
/// </summary>
internal sealed class MachineSetProperty(TestDice dice)
{
    private const int Steps = 10;
    private const string StoreName = "";

    private static readonly string[] Names = [StoreName, "a", "ab", "b.1"];

    public static void Run(DeterministicRandom random)
    {
        var dice = new TestDice(random);
        TryNames(dice);
        new MachineSetProperty(dice).Drive();
    }

    private static void TryNames(TestDice dice)
    {
        char[] signs = [.. Enumerable.Range(0, dice.OneOf(0, 1, 2, 3, 64, 65)).Select(_ => dice.OneOf<char>("azAZ09_-."))];
        bool isOdd = signs.Length > 0 && dice.OneIn(4);
        if (isOdd) signs[dice.Below(signs.Length)] = dice.OneOf<char>(" /:@[`{é");
        string name = new(signs);
        byte[]? prefix = null;
        Thrown.By<ArgumentException>(() => prefix = MachineName.ToPrefix(name));
        if (prefix is null != (isOdd || name.Length is < 1 or > 64)) throw Wrong($"the name \"{name}\" is {(prefix is null ? "refused" : "taken")}");
        if (prefix is null) return;
        byte[] command = [.. prefix, 1];
        foreach (int length in (int[])[dice.Below(6), prefix.Length + dice.Between(-1, 1)])
        {
            if (MachineName.Of(command.AsSpan(0, length)) != (length < prefix.Length ? null : name))
                throw Wrong($"{length} bytes of a command for {name} are misread");
        }
    }

    private static XunitException Wrong(string what) => new($"{what}");

    private static byte[] PrefixOf(string name) => name == StoreName ? [] : [0xFF, 0xFF, 0xFF, 0xFF, (byte)name.Length, .. Encoding.ASCII.GetBytes(name)];

    private void Drive()
    {
        var ahead = new Replica(dice);
        var behind = new Replica(dice);
        for (int step = dice.Below(3); step > 0; step--) Apply(behind);
        for (int step = 0; step < Steps; step++) Apply(ahead);
        ahead.Applier.Publish();
        using (SnapshotRestore abandoned = ahead.Applier.BeginRestore())
        using (SnapshotCapture capture = ahead.Applier.Capture())
        {
            var writer = new StrictWriter();
            for (int count = dice.Below(Steps); count > 0 && capture.WriteNext(writer, out SnapshotSection section); count--)
                abandoned.Read(section, writer.Take());
        }

        if (ahead.Applier.AppliedIndex > behind.Applier.AppliedIndex) Transfer(ahead, behind);
        ahead.Set.Dispose();
        if (ahead.Machines.Values.Any(machine => machine.Open != 0 || !machine.IsDisposed))
            throw new XunitException("LEAK a set of machines leaves something open");
    }

    private void Apply(Replica replica)
    {
        string name = dice.OneOf(Names);
        TallyMachine? machine = replica.Machines.GetValueOrDefault(name);
        byte[] command = [.. PrefixOf(name), .. dice.OneIn(8) ? [] : (byte[])[(byte)dice.Below(200)]];
        long index = replica.Applier.AppliedIndex + 1;
        byte[] payload = [.. replica.Session, .. BitConverter.GetBytes(index), .. new byte[8], .. command];
        bool isTaken = replica.Applier.RejectionOf(new UnwrappedCommand(EntryKind.Command, payload)) is null;
        if (isTaken != (machine is not null && (name == StoreName || command.Length > PrefixOf(name).Length)))
            throw Wrong($"a leader is wrong about {Convert.ToHexString(command)}");
        if (replica.Applier.RejectionOf(new UnwrappedCommand(EntryKind.Command, new CommandBuffer(0).Fill(1, SessionEnvelope.ClosingSequence, 0))) is not null)
            throw Wrong("a session cannot be closed");
        if (machine is null)
        {
            if (dice.OneIn(4) && Thrown.By<InvalidDataException>(() => replica.Set.Apply(new ApplyContext(index), command, new StrictWriter())) is null)
                throw Wrong($"a command for the missing machine \"{name}\" is skipped");
            return;
        }

        (int count, machine.ReplyBytes) = (machine.Bytes.Count, dice.OneIn(30) ? NamedStateMachine.ReplyBytesMax + dice.Below(2) : dice.Below(3));
        replica.Applier.Apply(new Entry(new LogPosition(1, index), EntryKind.Command, payload), out ReadOnlySpan<byte> reply);
        int due = name == StoreName ? machine.ReplyBytes : machine.ReplyBytes > NamedStateMachine.ReplyBytesMax ? 0 : 1 + machine.ReplyBytes;
        if (machine.Bytes.Count != count + 1 || reply.Length != due)
            throw Wrong($"a command for \"{name}\" misses it, or has {reply.Length} bytes of reply for {due}");
    }

    private static void Transfer(Replica from, Replica to)
    {
        bool fits = from.Machines.All(machine => machine.Value.Bytes.Count == 0 || to.Machines.ContainsKey(machine.Key));
        if (Thrown.By<InvalidDataException>(() => ApplierProperty.Restore(to.Applier, from.Applier.Capture())) is null != fits)
            throw Wrong($"a snapshot is {(fits ? "refused" : "taken, and a machine in it is missing")}");
        foreach ((string name, TallyMachine machine) in to.Machines)
        {
            if (fits && !machine.Bytes.SequenceEqual(from.Machines.GetValueOrDefault(name)?.Bytes ?? []))
                throw Wrong($"a snapshot leaves \"{name}\" with another state");
        }
    }

    private sealed class Replica
    {
        public Replica(TestDice dice)
        {
            foreach (string name in Names.Where(_ => !dice.OneIn(5))) Machines[name] = new TallyMachine();
            Set = new StateMachineSet(
                Machines.GetValueOrDefault(StoreName),
                Machines.Where(named => named.Key != StoreName).Select(named => new NamedStateMachine(named.Key, named.Value)));
            Applier = new Applier(Set, new SessionOptions(), digestSpacing: 4);
            Applier.Apply(new Entry(new LogPosition(1, 1), EntryKind.RegisterSession, default), out ReadOnlySpan<byte> session);
            Session = session.ToArray();
        }

        public SortedDictionary<string, TallyMachine> Machines { get; } = new(StringComparer.Ordinal);

        public StateMachineSet Set { get; }

        public Applier Applier { get; }

        public byte[] Session { get; }
    }
}
