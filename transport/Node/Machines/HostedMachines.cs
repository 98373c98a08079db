using System.Runtime.CompilerServices;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Named;
using DEngine.Engine;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace DEngine.StateMachines;

/// <summary>Creates and holds new instances of the application's state machines.</summary>
internal sealed class HostedMachines
{
    /// <summary>The instances that have already been used. If two engines shared an instance, each command would be applied to it twice.</summary>
    private static readonly ConditionalWeakTable<IStateMachine, string> Taken = [];

    private readonly HostedMachine[] _all;

    /// <param name="services">Provides the state machines, or null if there are none.</param>
    /// <param name="dataDirectory">Where durable state machines keep their state, or null to use them like any others.</param>
    public HostedMachines(EngineServices? services, string? dataDirectory = null)
    {
        ILogger log = new SafeLoggerFactory(services?.LoggerFactory ?? NullLoggerFactory.Instance).CreateLogger(EngineLog.EngineCategory);
        _all = [.. services?.StateMachines.Select(named => new HostedMachine(named.Key, named.Value, log, services.RunningCalls)) ?? []];
        if (Array.Find(_all, hosted => !Taken.TryAdd(hosted.Machine, hosted.Name)) is { } used)
            throw new InvalidOperationException(
                $"The instance of the state machine \"{used.Name}\" has already been used: its factory must return a new instance each time.");
        Named = Array.ConvertAll(_all, hosted => new NamedStateMachine(hosted.Name, hosted.Machine, hosted) { Build = BuildIdentity.Of(hosted.Machine) });
        foreach (NamedStateMachine named in Named)
        {
            if (dataDirectory is not null) _ = named.WithDirectories(new MachineDirectories(dataDirectory, named.Name));
        }
    }

    public IReadOnlyList<HostedMachine> All => _all;

    /// <summary>The same state machines, wrapped for the core.</summary>
    public IReadOnlyList<NamedStateMachine> Named { get; }

    public HostedDatabases Databases => field ??= new([.. Named.Where(static named => named.Database is not null)]);

    public StateMachineSet CombineWithStore(IStateMachine? store) => new(store, Named);

    public HostedMachine Find<TMachine>(string? name) =>
        Array.FindAll(_all, hosted => hosted.Machine is TMachine && (name is null || hosted.Name == name)) is [var only] ? only
        : throw new InvalidOperationException(
            $"Exactly one state machine must be a {typeof(TMachine).Name}{(name is null ? "" : $" named {name}")}. This engine has: "
            + $"[{string.Join(", ", _all.Select(hosted => $"{hosted.Name} ({hosted.Machine.GetType().Name})"))}].");

    /// <summary>Returns the state machine with this name, or null if this node has none.</summary>
    public HostedMachine? TryFind(string name)
    {
        foreach (HostedMachine hosted in _all)
        {
            if (hosted.Name == name) return hosted;
        }

        return null;
    }

    public void EndEvents() => Array.ForEach(_all, hosted => hosted.End());
}
