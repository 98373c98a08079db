using System.Buffers;
using System.Reflection;
using System.Runtime.Loader;
using System.Text;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Services;

namespace DEngine.Server.Tests.Releases;

/// <summary>
/// Earlier releases do not know batches of commands. Their libraries must reject a batch on a leader, and halt the addressed state machine on a
/// replica, whatever kind of state machine it is (U17).
/// </summary>
public sealed class OlderLibraryBatchTests
{
    [ReleasedTheory]
    [InlineData("0.4.0")]
    [InlineData("0.5.0")]
    [InlineData("0.6.0")]
    public void A_release_without_batches_admits_none_and_halts_every_kind_of_state_machine(string release)
    {
        var libraries = new ReleasedLibraries(Path.GetDirectoryName(ReleasedTheoryAttribute.ProgramOf(release))!);
        var offer = libraries.LoadFromAssemblyPath(typeof(OlderReplica).Assembly.Location).GetType(typeof(OlderReplica).FullName!)!
            .GetMethod(nameof(OlderReplica.Offer))!.CreateDelegate<Func<string, byte[], (string, bool, string)>>();
        (string Kind, string Cause)[] machines =
        [
            ("json", "has no handler"), ("service", "has no handler"), ("namesake", "cannot be read"), ("custom", "The entry is for a service"),
            ("missing", "does not have it"),
        ];
        foreach (int commandBytes in (int[])[0, 8, 70_000])
        {
            byte[] batch = CommandBatch.Encode(NamePrefix.Of("sum"), [new byte[commandBytes], new byte[commandBytes]]).Span.ToArray();
            foreach ((string kind, string cause) in machines)
            {
                (string version, bool isAdmitted, string reply) = offer(kind, batch);
                Assert.Equal((release, false), (version, isAdmitted));
                Assert.Contains("The state machine \"sum\" has halted", reply, StringComparison.Ordinal);
                Assert.Contains(cause, reply, StringComparison.Ordinal);
            }
        }
    }

    private sealed class ReleasedLibraries(string folder) : AssemblyLoadContext(nameof(OlderLibraryBatchTests))
    {
        protected override Assembly? Load(AssemblyName assemblyName) =>
            Path.Combine(folder, $"{assemblyName.Name}.dll") is var path && File.Exists(path) ? LoadFromAssemblyPath(path) : null;
    }

    /// <summary>Runs on the released libraries, so it may use only what they make public.</summary>
    private static class OlderReplica
    {
        public static (string Version, bool IsAdmitted, string Reply) Offer(string kind, byte[] entry)
        {
            IStateMachine machine = kind switch
            {
                "json" => new JsonSum(),
                "service" => new SumService(hasNamesake: false),
                "namesake" => new SumService(hasNamesake: true),
                _ => new Custom(),
            };
            using var set = new StateMachineSet(store: null, new NamedStateMachine(kind == "missing" ? "other" : "sum", machine));
            bool isAdmitted = set.CanApply(entry);
            var reply = new ArrayBufferWriter<byte>();
            set.Apply(new ApplyContext(Index: 1) { Level = FeatureLevel.Newest }, entry, reply);
            return (typeof(StateMachineSet).Assembly.GetName().Version!.ToString(3), isAdmitted, Encoding.UTF8.GetString(reply.WrittenSpan));
        }
    }

    private sealed class JsonSum() : JsonStateMachine<int, int, int>(0)
    {
        protected override (int, int) Apply(int sum, int change, ApplyContext context) => (sum + change, sum);
    }

    private sealed record Add(int Change) : ICommand<int>;

    /// <summary>A command with the message name that an earlier release finds when it reads a batch as a single command.</summary>
    [MessageName("DEngine.Batch")]
    private sealed record Namesake(int Change) : ICommand<int>;

    private sealed class SumService : ReplicatedService<int>
    {
        public SumService(bool hasNamesake)
            : base(0)
        {
            AddCommand<Add, int>((sum, add, _) => (sum + add.Change, sum));
            if (hasNamesake) AddCommand<Namesake, int>((sum, add, _) => (sum + add.Change, sum));
        }
    }

    private sealed class Custom : IStateMachine
    {
        private readonly JsonSum _inner = new();

        public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply) => _inner.Apply(context, command, reply);

        public void Publish(long appliedIndex) => _inner.Publish(appliedIndex);

        public IStateCapture Capture() => _inner.Capture();

        public IStateRestore BeginRestore() => _inner.BeginRestore();

        public void Restore(IStateRestore restore, long appliedIndex) => _inner.Restore(restore, appliedIndex);
    }
}
