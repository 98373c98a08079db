using System.Collections.Immutable;
using System.Globalization;
using System.Runtime.CompilerServices;
using DEngine.Core.Nodes;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Client;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;
using DEngine.Testing.Disk;
using DEngine.Tests.Shared;

namespace DEngine.Simulation.Tests.PropertyTests.Edits;

/// <summary>
/// Simulates a cluster whose voters run <see cref="BankProcess"/>, and a caller who makes deposits. Every deposit is another multiple of 100, so a posting
/// shows which deposit it belongs to, and whether a fee was taken. Throughout a run, no node may keep serving a state that
/// contradicts an acknowledged deposit.
/// </summary>
internal sealed class BankCluster : IDisposable
{
    private static readonly TimeSpan StepTime = TimeSpan.FromMilliseconds(5), WaitLimit = TimeSpan.FromSeconds(60);

    /// <summary>How long a replica with another build may serve before it is compared, or gives up waiting for that. It needs a leader for both.</summary>
    private static readonly TimeSpan UncomparedLimit = TimeSpan.FromSeconds(6);

    private readonly TestDice _dice;
    private readonly SimulatedDisk[] _disks;
    private readonly BankFiles[] _files;
    private readonly BankProcess?[] _processes;
    private readonly NodeOptions _options;
    private readonly bool _hasPages;
    private readonly List<int> _acknowledged = [];
    private readonly BankStatements _statements = new();
    private readonly Dictionary<BankProcess, TimeSpan> _divergedAt = [];
    private readonly BankCode[] _codes;
    private (BankProcess Process, long Term, int Amount)? _pending;
    private int _deposits;
    private bool _hasAbandonedDeposit;
    private TimeSpan _now;

    /// <summary>Starts the voters that store data, and a witness if there is one. Then it makes a first deposit.</summary>
    public BankCluster(int voters, BankCode code, TestDice dice, bool hasWitness = false)
    {
        (_dice, _hasPages, _processes) = (dice, !dice.OneIn(3), new BankProcess?[voters + (hasWitness ? 1 : 0)]);
        (Nodes, _codes) = ([.. Enumerable.Range(0, voters)], new BankCode[_processes.Length]);
        _disks = [.. _processes.Select(_ => new SimulatedDisk())];
        _files = [.. _processes.Select(_ => new BankFiles(dice))];
        _options = new NodeOptions { Snapshots = dice.OneIn(3) ? new SnapshotPolicy { EntriesMax = dice.Between(20, 200) } : new() };
        for (int node = 0; node < _processes.Length; node++) Start(node, code);
        Deposit();
    }

    /// <summary>The nodes that store data.</summary>
    public int[] Nodes { get; }

    /// <summary>Called with the leader that has acknowledged a deposit.</summary>
    public Action<BankProcess>? OnAcknowledged { get; set; }

    /// <summary>Whether the caller makes one deposit after another.</summary>
    public bool IsLoaded { get; set; }

    /// <summary>Tests whether the network drops the messages from one node to another.</summary>
    public Func<int, int, bool> IsCut { get; set; } = static (_, _) => false;

    /// <summary>Whether the nodes write snapshots of their own accord within a short run.</summary>
    public bool SavesOften => _options.Snapshots.EntriesMax < new SnapshotPolicy().EntriesMax;

    /// <summary>The halts that any process has reported.</summary>
    public List<MachineHalted> Halts { get; } = [];

    public TimeSpan Now => _now;

    public int Leader => Array.FindIndex(_processes, process => process is { Node.Raft.IsLeader: true });

    /// <summary>
    /// Whether a stopping leader has left a deposit uncommitted, and the replicas have no majority, but differ only in unacknowledged deposits.
    /// </summary>
    public bool IsTiedOverAbandonedDeposit => _hasAbandonedDeposit
        && Array.TrueForAll(Nodes, node => this[node].Replica is { IsRunning: true, IsDisputed: true, IsProvisional: false }
            && !BankCode.StateOf(this[node].Service).Postings.Except(BankCode.StateOf(this[0].Service).Postings)
                .Select(BankStatements.DepositOf).Any(_acknowledged.Contains));

    public BankProcess this[int node] => _processes[node]!;

    /// <summary>Returns the code that a node runs, or has run last.</summary>
    public BankCode CodeOf(int node) => _codes[node];

    public void Start(int node, BankCode code) => _processes[node] = new BankProcess(
        new NodeId((uint)node + 1), _disks[node], _codes[node] = code, _options, _hasPages, _dice, _now, _processes.Length, Nodes.Length + 1, _files[node])
    {
        IsUp = peer => _processes[peer.Value - 1] is not null && !IsCut((int)peer.Value - 1, node),
    };

    /// <summary>Kills a node. A durable state machine may lose what it has not synced.</summary>
    public void Kill(int node)
    {
        _processes[node] = null;
        if (_codes[node].IsDurable && _dice.OneIn(2)) _files[node].LosePower();
    }

    /// <summary>Stops nodes gracefully and concurrently.</summary>
    public void Stop(params int[] nodes) => RunUntil(() =>
    {
        foreach (int node in nodes)
        {
            if (_processes[node] is not { } process || !process.Node.Machines!.PrepareStop(_now)) continue;
            process.CloseLog(_now);
            _processes[node] = null;
        }

        return Array.TrueForAll(nodes, node => _processes[node] is null);
    });

    /// <summary>Stops a node with all deposits in its snapshot, so that its next build replays none of them.</summary>
    public void SaveAndStop(int node)
    {
        Run(steps: 600);
        this[node].Replica.WantsSnapshot = true;
        RunUntil(() => !this[node].Node.Machines!.WantsSnapshot);
        Stop(node);
    }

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
        RunUntil(() => this[node].Replica is { Record.Halts.Count: > 0 } or { IsDisputed: true });
        this[node].SubmitCommand(CommandBuffer.Copy(new MachineControl.Adopt(BankProcess.ServiceName, this[node].Node.Id).ToBytes()), _now);
    }

    /// <summary>Waits until a node serves everything that has been acknowledged so far, and checks that no such deposit has changed.</summary>
    public void CheckServes(int node)
    {
        int[] acknowledged = [.. _acknowledged];
        RunUntil(() => IsCurrent(node, acknowledged[^1]));
        ImmutableArray<int> postings = BankCode.StateOf(this[node].Service).Postings;
        Assert.Empty(acknowledged.Except(postings.Select(BankStatements.DepositOf)));
        Assert.Equal(0, _statements.FindRewritten(postings));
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

    public void RunUntil(Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string text = "")
    {
        for (TimeSpan deadline = _now + WaitLimit; !condition(); Run(steps: 1))
        {
            if (_now > deadline) Assert.Fail($"Timed out while waiting for {text}: {string.Join(" | ", _processes.Select(process => process?.Outage))}");
        }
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
                _hasAbandonedDeposit |= process.Replica.UnseenTerm is not null;
                CheckDivergence(process);
                while (process.Outbox.TryDequeue(out var sent))
                {
                    if (IsCut((int)process.Node.Id.Value - 1, (int)sent.Target.Value - 1)) continue;
                    _processes[sent.Target.Value - 1]?.Node.Deliver(process.Node.Id, sent.Stamp, sent.Frame, _now, sent.Stamp.Incarnation);
                }
            }
        }
    }

    public void Dispose()
    {
        foreach (SimulatedDisk disk in _disks) disk.Dispose();
    }

    private static CommandBuffer Encode(int amount, BankCode code) => code.IsDurable
        ? CommandBuffer.Copy([.. NamePrefix.Of(BankProcess.ServiceName), .. BitConverter.GetBytes(amount)])
        : EditAndRunProperty.Encode(command: 0, amount, tip: 0);

    /// <summary>Returns the balance in a reply, or null if the deposit has no result yet.</summary>
    private static int? BalanceIn(byte[] reply, BankCode code)
    {
        if (code.IsDurable) return NamedStateMachine.TryReadReply(reply, out ReadOnlyMemory<byte> balance) ? BitConverter.ToInt32(balance.Span) : null;
        return ServiceReply.TryRead(reply) is { Status: ServiceStatus.Ok } ok ? int.Parse(ok.Text, CultureInfo.InvariantCulture) : null;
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

    private void CheckDivergence(BankProcess process)
    {
        bool isServing = Leader >= 0 && process.Replica is { IsRunning: true, IsDisputed: false };
        int rewritten = isServing ? _statements.FindRewritten(BankCode.StateOf(process.Service).Postings) : 0;
        if (rewritten == 0) _divergedAt.Remove(process);
        else if (!_divergedAt.TryAdd(process, _now) && _now - _divergedAt[process] > UncomparedLimit)
            Assert.Fail($"Node {process.Node.Id.Value} keeps serving another result for the deposit of {rewritten}.");
    }

    private void Acknowledge(BankProcess asked, long term, int amount, int balance)
    {
        ImmutableArray<int> postings = BankCode.StateOf(asked.Service).Postings;
        bool hasReplied = asked.Node.Raft.IsLeader && asked.Node.Raft.Term == term;
        _acknowledged.Add(amount);
        _statements.OnAcknowledged(amount, balance, hasReplied ? postings.Single(posting => BankStatements.DepositOf(posting) == amount) : null);
        if (!hasReplied) return;
        Assert.Equal(0, _statements.FindRewritten(postings));
        OnAcknowledged?.Invoke(asked);
    }

    private void RunCaller()
    {
        if (_pending is var (asked, term, amount))
        {
            if (asked.Response is null && _processes.Contains(asked)) return;
            if (asked.Response is (OperationOutcome.Applied, var reply) && BalanceIn(reply, asked.Code) is { } balance)
                Acknowledge(asked, term, amount, balance);
            _pending = null;
        }
        else if (IsLoaded && Leader >= 0 && _dice.OneIn(10))
        {
            _pending = (this[Leader], this[Leader].Node.Raft.Term, ++_deposits * 100);
            this[Leader].SubmitCommand(Encode(_deposits * 100, this[Leader].Code), _now);
        }
    }
}
