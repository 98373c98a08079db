using System.Buffers;
using System.Collections.Immutable;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using DEngine.Core.Members;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;

namespace DEngine.Core.Tests.Machines;

/// <summary>One release writes a log, and a release with another state type applies it. All replies are equal, so only the states can differ.</summary>
public sealed partial class ChangedStateTypeTests
{
    private static readonly Func<IStateMachine> First = Release(new Plain(0), state => new Plain(state.Balance + 100));

    private enum ExpectedOutcome
    {
        Runs,
        Warns,
        Halts,
    }

    [Theory]
    [InlineData(100, false)]
    [InlineData(99, true)]
    public void An_added_member_that_keeps_its_default_does_not_hide_a_changed_rule(int amount, bool halts)
    {
        ExpectedOutcome expected = halts ? ExpectedOutcome.Halts : ExpectedOutcome.Runs;
        Expect(expected, First, Release(new Limited(0), state => state with { Balance = state.Balance + amount }));
        Expect(expected, First, Release(new Limited(0), state => state with { Balance = state.Balance + amount }, version: 2));
        Expect(expected, First, Release(new Limited(0), state => state with { Balance = state.Balance + amount }, json: BankContext.Default.Options));
        Expect(expected, Release(new Limited(0), state => state with { Balance = state.Balance + 100 }),
            Release(new Noted(0), state => state with { Balance = state.Balance + amount }));
    }

    [Theory]
    [InlineData(100, false)]
    [InlineData(99, true)]
    public void An_added_member_in_a_collection_a_recursive_type_or_a_derived_type_does_not_hide_a_changed_rule(int amount, bool halts)
    {
        ExpectedOutcome expected = halts ? ExpectedOutcome.Halts : ExpectedOutcome.Runs;
        Expect(expected, Release(ImmutableList<Plain>.Empty, all => all.Add(new(100))), Release(ImmutableList<Limited>.Empty, all => all.Add(new(amount))));
        Expect(expected, Release(new Chain(0, null), chain => new(100, chain)), Release(new ForkedChain(0, null), chain => new(amount, chain)));
        Expect(expected, Release<Payment>(new Cash(0), _ => new Cash(100)), Release<NewPayment>(new NewCash(0), _ => new NewCash(amount)));
    }

    [Fact]
    public void A_member_that_is_stored_gives_a_warning_and_no_halt()
    {
        Expect(ExpectedOutcome.Warns, First, Release(new Limited(0), state => new(state.Balance + 100, state.Limit + 1)));
        Expect(ExpectedOutcome.Warns, First, Release(new Initialized(0), state => state with { Balance = state.Balance + 100 }));
        Expect(ExpectedOutcome.Warns, Release(ImmutableList<Plain>.Empty, all => all.Add(new(100))),
            Release(ImmutableList<Limited>.Empty, all => all.Add(all.Count == 1 ? new(100, Limit: 0) : new(100))));
        Expect(ExpectedOutcome.Warns, First, Release(new Escaped(0), state => new(state.Balance + 100, Größe: 1)));
    }

    [Fact]
    public void A_release_that_may_write_the_same_data_differently_gets_a_warning_and_no_halt()
    {
        Func<IStateMachine> zero = Release(new Plain(0), state => state);
        Expect(ExpectedOutcome.Warns, zero, Release(new Optional(), state => state));
        Expect(ExpectedOutcome.Warns, zero, Release(new Sparse(0), state => state));
        Expect(ExpectedOutcome.Warns, zero, Release(new Quoted(0), state => state));
        Expect(ExpectedOutcome.Warns, Release(new Summed(0), state => state), Release(new SummedWithBonus(0), state => state));
        Expect(ExpectedOutcome.Warns, Release(new Paid(new Cents(0)), state => state),
            Release(new NewPaid(new Cents(0)), state => state, json: CentsConverter.Options));
    }

    [Fact]
    public void A_release_that_adds_a_member_and_changes_the_serializer_options_gets_a_warning_and_no_halt()
    {
        ImmutableSortedDictionary<string, string> tags = ImmutableSortedDictionary<string, string>.Empty.Add("Owner", "René");
        JsonSerializerOptions[] formats =
        [
            new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping },
            new() { NumberHandling = JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString },
        ];
        foreach (JsonSerializerOptions json in formats)
        {
            Expect(ExpectedOutcome.Warns, Release(new Tagged(0, tags.Clear()), state => state with { Tags = tags }),
                Release(new NewTagged(0, tags.Clear()), state => state with { Tags = tags }, json: json));
        }
    }

    [Theory]
    [InlineData(100, false)]
    [InlineData(99, true)]
    public void After_a_rollback_or_a_wider_number_equal_hashes_confirm_the_replay_and_others_give_a_warning(int amount, bool warns)
    {
        ExpectedOutcome expected = warns ? ExpectedOutcome.Warns : ExpectedOutcome.Runs;
        Expect(expected, Release(new Limited(0), state => state with { Balance = state.Balance + amount }), First);
        Expect(expected, First, Release(new Wide(0), state => new(state.Balance + amount)));
    }

    [Fact]
    public void A_later_check_that_cannot_be_compared_does_not_hide_one_that_can()
    {
        List<byte[]> log = [];
        Write(log, First);
        Write(log, Release(new Wide(0), state => new(state.Balance + 100)));
        Assert.Equal(ExpectedOutcome.Halts, Replay(log, Release(new Plain(0), state => new Plain(state.Balance + 99)), hashesEachCheck: false));
    }

    /// <summary>A running node hashes its state before it learns the majority's hash, and a starting node afterwards.</summary>
    private static void Expect(ExpectedOutcome expected, Func<IStateMachine> first, Func<IStateMachine> second)
    {
        List<byte[]> log = [];
        Write(log, first);
        Assert.Equal(expected, Replay(log, second, hashesEachCheck: true));
        Assert.Equal(expected, Replay(log, second, hashesEachCheck: false));
    }

    private static void Write(List<byte[]> log, Func<IStateMachine> release)
    {
        using var node = new TestNode(release());
        log.ForEach(node.Apply);
        node.Hash();
        Append(new MachineControl.Announce(TestNode.Id, node.Announcement).ToBytes());
        for (int i = 0; i < 3; i++)
        {
            Append(new ServiceCommand.Call(nameof(Deposit), "", "{}"u8.ToArray(), IsRemote: false).Encode(node.Replica.Prefix).Span.ToArray());
            Append(new MachineControl.Check("bank", WithState: true).ToBytes());
            node.Hash();
            Append(new MachineControl.Result("bank", TestNode.Id, log.Count, node.Replica.LatestCheckResult!.Value).ToBytes());
        }

        Assert.True(node.Replica.Record.Comparison.IsStateAgreed);

        void Append(byte[] entry)
        {
            log.Add(entry);
            node.Apply(entry);
        }
    }

    private static ExpectedOutcome Replay(List<byte[]> log, Func<IStateMachine> release, bool hashesEachCheck)
    {
        using var node = new TestNode(release());
        foreach (byte[] entry in log)
        {
            node.Apply(entry);
            if (hashesEachCheck) node.Hash();
        }

        node.Hash();
        int warnings = node.CountWarnings();
        Assert.InRange(warnings, 0, 1);
        if (node.Replica.Fault is not { } fault) return warnings == 0 ? ExpectedOutcome.Runs : ExpectedOutcome.Warns;
        Assert.Contains("is not the one that a majority had", fault.Cause, StringComparison.Ordinal);
        return ExpectedOutcome.Halts;
    }

    private static Func<IStateMachine> Release<TState>(TState initial, Func<TState, TState> deposit, int version = 1, JsonSerializerOptions? json = null) =>
        () => new Bank<TState>(initial, deposit, version, json) { PieceBytes = 5 };

    internal sealed record Deposit : ICommand<bool>;

    internal sealed record Limited(int Balance, int Limit = 500);

    private sealed record Plain(int Balance);

    private sealed record Noted(int Balance, string? Note = null, int Limit = 500);

    private sealed record Tagged(int Balance, ImmutableSortedDictionary<string, string> Tags);

    private sealed record NewTagged(int Balance, ImmutableSortedDictionary<string, string> Tags, int Limit = 500);

    private sealed record Wide(long Balance);

    private sealed record Escaped(int Balance, int Größe = 0);

    private sealed record Optional(int Balance = 0, int Limit = 500);

    private sealed record Sparse([property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] int Balance, int Limit = 500);

    private sealed record Quoted(
        [property: JsonNumberHandling(JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString)] int Balance, int Limit = 500);

    private sealed record Initialized(int Balance)
    {
        public int Limit { get; init; } = 500;
    }

    private sealed record Summed(int Balance)
    {
        public int Total => Balance;
    }

    private sealed record SummedWithBonus(int Balance, int Bonus = 5)
    {
        public int Total => Balance + Bonus;
    }

    private sealed record Chain(int Amount, Chain? Before);

    private sealed record ForkedChain(int Amount, ForkedChain? Before, Limited? Side = null);

    [JsonDerivedType(typeof(Cash), "cash")]
    private abstract record Payment;

    private sealed record Cash(int Amount) : Payment;

    [JsonDerivedType(typeof(NewCash), "cash")]
    private abstract record NewPayment;

    private sealed record NewCash(int Amount, string Currency = "EUR") : NewPayment;

    [JsonConverter(typeof(CentsConverter))]
    private sealed record Cents(int Count);

    private sealed record Paid(Cents Sum);

    private sealed record NewPaid(Cents Sum, int Limit = 500);

    /// <summary>Reads a number or a string. Only the instance in <see cref="Options"/> writes a string.</summary>
    private sealed class CentsConverter : JsonConverter<Cents>
    {
        public static JsonSerializerOptions Options { get; } = new() { Converters = { new CentsConverter { WritesText = true } } };

        private bool WritesText { get; init; }

        public override Cents Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new(reader.TokenType == JsonTokenType.Number ? reader.GetInt32() : reader.GetString()!.Length);

        public override void Write(Utf8JsonWriter writer, Cents value, JsonSerializerOptions options)
        {
            if (WritesText) writer.WriteStringValue(new string('c', value.Count));
            else writer.WriteNumberValue(value.Count);
        }
    }

    [JsonSerializable(typeof(Limited))]
    [JsonSerializable(typeof(Deposit))]
    [JsonSerializable(typeof(bool))]
    private sealed partial class BankContext : JsonSerializerContext;

    private sealed class Bank<TState> : ReplicatedService<TState>
    {
        public Bank(TState initial, Func<TState, TState> deposit, int version, JsonSerializerOptions? json)
            : base(initial, version, json) => AddCommand<Deposit, bool>((state, _, _) => (deposit(state), true));
    }

    /// <summary>The only voter of a cluster.</summary>
    private sealed class TestNode : IDisposable
    {
        private readonly StateMachineSet _set;
        private long _index;

        public TestNode(IStateMachine machine)
        {
            _set = new StateMachineSet(store: null, new NamedStateMachine("bank", machine)) { Node = Id };
            _set.OnMembers(new Membership([Id]));
        }

        public static NodeId Id => new(1);

        public Replica Replica => _set.Find("bank")!;

        public Announcement Announcement =>
            new(Starts: 1, new(StringComparer.Ordinal) { ["bank"] = _set.LocalMachines["bank"] with { Defaults = Replica.Code!.Defaults!.Declared } });

        public void Apply(byte[] entry) =>
            _set.Apply(new ApplyContext(++_index) { Level = FeatureLevel.Newest, History = 7, DateMs = 1 }, entry, new ArrayBufferWriter<byte>());

        public void Hash()
        {
            while (Replica.IsRunning && Replica.BeginJob(snapshot: default) is { } job)
            {
                job.Finish();
                Replica.OnJobDone(job);
                job.Dispose();
            }
        }

        public int CountWarnings()
        {
            int count = 0;
            _set.DeliverEvents(happened => count += happened is MachineUnchecked ? 1 : 0);
            return count;
        }

        public void Dispose() => _set.Dispose();
    }
}
