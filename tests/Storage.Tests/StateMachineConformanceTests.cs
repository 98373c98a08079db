using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Testing;

namespace DEngine.Storage.Tests;

/// <summary>Runs the public conformance suite on the built-in state machine.</summary>
public sealed class StateMachineConformanceTests
{
    public static TheoryData<string> Cases => [.. StateMachineConformance.Cases.Select(promise => promise.Name)];

    [Theory]
    [MemberData(nameof(Cases))]
    public void Key_value_store(string promise)
    {
        using var fixture = new StoreFixture();
        StateMachineConformance.Cases.Single(candidate => candidate.Name == promise).Run(fixture);
    }

    [Fact]
    public void The_suite_names_the_guarantees_that_a_state_machine_violates()
    {
        string message = Assert.Throws<ConformanceException>(() => StateMachineConformance.RunAll(() => new ForgetfulFixture())).Message;
        Assert.Contains("A capture does not change while commands go on between its pieces", message, StringComparison.Ordinal);
        Assert.Contains("Readers see nothing before it is published", message, StringComparison.Ordinal);
        Assert.DoesNotContain("The same commands give the same replies", message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_state_machine_may_use_the_date_ids_and_random_numbers_of_its_context() =>
        Assert.Equal(StateMachineConformance.Cases.Count, StateMachineConformance.RunAll(() => new StampingFixture()));

    private sealed class StampingFixture : StateMachineFixture
    {
        public override IStateMachine Create() => new StampingMachine();

        public override byte[] MakeCommand(ref DeterministicRandom random) => [(byte)random.Next(256)];
    }

    /// <summary>Uses each command as a key, and stores the ID, random number and time that it got from the context.</summary>
    private sealed class StampingMachine : IStateMachine
    {
        private readonly IStateMachine _store = new KeyValueStore();

        public ulong StateDigest => _store.StateDigest;

        public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
        {
            byte[] stamp = [.. context.NewGuid().ToByteArray(), (byte)context.NextRandom(256), (byte)context.UtcNow.Second];
            KeyValueCommand put = KeyValueCommand.Put((byte[])[1, .. command], stamp);
            var bytes = new byte[put.Size];
            put.Write(bytes);
            _store.Apply(context, bytes, reply);
        }

        public void Publish(long appliedIndex) => _store.Publish(appliedIndex);

        public IStateCapture Capture() => _store.Capture();

        public IStateRestore BeginRestore() => _store.BeginRestore();

        public void Restore(IStateRestore restore, long appliedIndex) => _store.Restore(restore, appliedIndex);
    }

    private sealed class StoreFixture : StateMachineFixture
    {
        public override IReadOnlyList<byte[]> MalformedCommands { get; } = [[], [0], [99, 1, 2, 3], [(byte)KeyValueOperation.Put, 255, 255, 255, 255]];

        public override IStateMachine Create() => new KeyValueStore();

        public override byte[] MakeCommand(ref DeterministicRandom random) => RandomCommands.Next(ref random);

        public override string ReadPublished(IStateMachine machine)
        {
            KeyValueView view = ((KeyValueStore)machine).View();
            var records = new List<KeyValueRecord>();
            view.Scan([], [], int.MaxValue, records);
            return string.Join("\n", records.Select(record => $"{Convert.ToHexString(record.Key.Span)} {record} {Convert.ToHexString(record.Value.Span)}"));
        }
    }

    /// <summary>A list of bytes whose snapshot is whatever the list holds when a piece is written, published or not.</summary>
    private sealed class ForgetfulFixture : StateMachineFixture
    {
        public override IStateMachine Create() => new ForgetfulMachine();

        public override byte[] MakeCommand(ref DeterministicRandom random) => [(byte)random.Next(256)];

        public override string ReadPublished(IStateMachine machine) => Convert.ToHexString([.. ((ForgetfulMachine)machine).State]);
    }

    private sealed class ForgetfulMachine : IStateMachine
    {
        public List<byte> State { get; private set; } = [];

        public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
        {
            State.AddRange(command);
            reply.Write(command);
        }

        public void Publish(long appliedIndex)
        {
        }

        public IStateCapture Capture() => new LiveCapture(this);

        public IStateRestore BeginRestore() => new ListRestore();

        public void Restore(IStateRestore restore, long appliedIndex) => State = ((ListRestore)restore).State;

        private sealed class LiveCapture(ForgetfulMachine machine) : IStateCapture
        {
            private int _written;

            public bool WriteNext(IBufferWriter<byte> output)
            {
                int count = Math.Min(100, machine.State.Count - _written);
                if (count <= 0) return false;
                output.Write(machine.State.GetRange(_written, count).ToArray());
                _written += count;
                return true;
            }

            public void Dispose()
            {
            }
        }

        private sealed class ListRestore : IStateRestore
        {
            public List<byte> State { get; } = [];

            public void Read(ReadOnlySpan<byte> piece) => State.AddRange(piece);

            public void Dispose()
            {
            }
        }
    }
}
