using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using DEngine.Core.Nodes;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Client;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;
using DEngine.Testing.Disk;
using DEngine.Tests.Shared;

namespace DEngine.Simulation.Tests.PropertyTests.Edits;

/// <summary>
/// Simulates a cluster whose voters run <see cref="BankProcess"/>, and a caller who makes deposits. Every deposit is another multiple of 100, so a posting
/// shows which deposit it belongs to, and whether a fee was taken.
/// </summary>
internal sealed class BankCluster : IDisposable
{
    private static readonly TimeSpan StepTime = TimeSpan.FromMilliseconds(5), WaitLimit = TimeSpan.FromSeconds(60);

    private readonly TestDice _dice;
    private readonly SimulatedDisk[] _disks;
    private readonly BankProcess?[] _processes;
    private readonly NodeOptions _options;
    private readonly bool _hasPages;
    private readonly List<int> _acknowledged = [];
    private (BankProcess Process, int Amount)? _pending;
    private int _deposits;
    private TimeSpan _now;

    /// <summary>Starts all voters, and makes a first deposit.</summary>
    public BankCluster(int voters, BankCode code, TestDice dice)
    {
        (_dice, _hasPages, _processes) = (dice, !dice.OneIn(3), new BankProcess?[voters]);
        _disks = [.. Enumerable.Range(0, voters).Select(_ => new SimulatedDisk())];
        _options = new NodeOptions { Snapshots = dice.OneIn(3) ? new SnapshotPolicy { EntriesMax = dice.Between(20, 200) } : new() };
        foreach (int node in Nodes) Start(node, code);
        Deposit();
    }

    public int[] Nodes => [.. Enumerable.Range(0, _processes.Length)];

    /// <summary>Whether the caller makes one deposit after another.</summary>
    public bool IsLoaded { get; set; }

    /// <summary>Whether the nodes write snapshots of their own accord within a short run.</summary>
    public bool SavesOften => _options.Snapshots.EntriesMax < new SnapshotPolicy().EntriesMax;

    /// <summary>The halts that any process has reported.</summary>
    public List<MachineHalted> Halts { get; } = [];

    public TimeSpan Now => _now;

    public int Leader => Array.FindIndex(_processes, process => process is { Node.Raft.IsLeader: true });

    public BankProcess this[int node] => _processes[node]!;

    public void Start(int node, BankCode code) => _processes[node] =
        new BankProcess(new NodeId((uint)node + 1), _disks[node], code, _options, _hasPages, _dice, _now, _processes.Length)
        {
            IsUp = peer => _processes[peer.Value - 1] is not null,
        };

    public void Kill(int node) => _processes[node] = null;

    /// <summary>Stops nodes gracefully and concurrently.</summary>
    public void Stop(params int[] nodes) => RunUntil(() =>
    {
        foreach (int node in nodes)
        {
            if (_processes[node] is not { } process || !process.Node.Machines!.PrepareStop(_now)) continue;
            process.CloseLog(_now);
            Kill(node);
        }

        return Array.TrueForAll(nodes, node => _processes[node] is null);
    });

    /// <summary>Makes deposits until one is acknowledged.</summary>
    public void Deposit()
    {
        (bool wasLoaded, int count) = (IsLoaded, _acknowledged.Count);
        IsLoaded = true;
        RunUntil(() => _acknowledged.Count > count);
        IsLoaded = wasLoaded;
    }

    public void Adopt(int node)
    {
        RunUntil(() => this[node].Node.Machines!.Set.Find(BankProcess.ServiceName)!.Record.Halts.Count > 0);
        this[node].SubmitCommand(CommandBuffer.Copy(new MachineControl.Adopt(BankProcess.ServiceName, this[node].Node.Id).ToBytes()), _now);
    }

    /// <summary>Waits until a node serves everything that has been acknowledged so far, and checks that no such deposit has changed.</summary>
    public void CheckServes(int node)
    {
        int[] acknowledged = [.. _acknowledged];
        RunUntil(() => IsCurrent(node, acknowledged[^1]));
        Assert.Empty(acknowledged.Except(BankCode.StateOf(this[node].Service).Postings));
    }

    /// <summary>Runs until a condition holds. Meanwhile, no node may serve one of the deposits that have been acknowledged so far with a fee.</summary>
    public void GuardUntil(Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string text = "")
    {
        int[] acknowledged = [.. _acknowledged];
        RunUntil(() =>
        {
            foreach (BankProcess? process in _processes)
            {
                if (process is not { Outage: null }) continue;
                Assert.DoesNotContain(BankCode.StateOf(process.Service).Postings, posting => acknowledged.Contains(posting + 1));
            }

            return condition();
        }, text);
    }

    public void Run(int steps)
    {
        for (; steps > 0; steps--)
        {
            _now += StepTime;
            RunCaller();
            foreach (BankProcess? process in _processes)
            {
                if (process is null) continue;
                process.Step(_now);
                Halts.AddRange(process.Events.OfType<MachineHalted>());
                process.Events.Clear();
                while (process.Outbox.TryDequeue(out var sent))
                    _processes[sent.Target.Value - 1]?.Node.Deliver(process.Node.Id, sent.Stamp, sent.Frame, _now, sent.Stamp.Incarnation);
            }
        }
    }

    public void Dispose()
    {
        foreach (SimulatedDisk disk in _disks) disk.Dispose();
    }

    /// <summary>
    /// A node counts as ready, as it does for an orchestrator, when it has applied the announcement of its own startup and serves the service.
    /// </summary>
    private bool IsCurrent(int node, int amount)
    {
        BankProcess process = this[node];
        ImmutableArray<int> postings = BankCode.StateOf(process.Service).Postings;
        return process.Outage is null && postings.Any(posting => posting > amount - 100)
            && process.Node.Machines!.Set.Registry.Announcements.GetValueOrDefault(process.Node.Id.Value)?.Starts == process.Node.Raft.Incarnation.Starts;
    }

    private void RunUntil(Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string text = "")
    {
        for (TimeSpan deadline = _now + WaitLimit; !condition(); Run(steps: 1))
        {
            if (_now > deadline) Assert.Fail($"Timed out while waiting for {text}: {string.Join(" | ", _processes.Select(process => process?.Outage))}");
        }
    }

    private void RunCaller()
    {
        if (_pending is var (asked, amount))
        {
            if (asked.Response is null && _processes.Contains(asked)) return;
            if (asked.Response is (OperationOutcome.Applied, var reply) && ServiceReply.TryRead(reply)?.Status == ServiceStatus.Ok) _acknowledged.Add(amount);
            _pending = null;
        }
        else if (IsLoaded && Leader >= 0 && _dice.OneIn(10))
        {
            _pending = (this[Leader], ++_deposits * 100);
            this[Leader].SubmitCommand(EditAndRunProperty.Encode(command: 0, _deposits * 100, tip: 0), _now);
        }
    }
}
