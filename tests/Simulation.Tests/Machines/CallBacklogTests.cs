using System.Collections.Immutable;
using System.Text;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Machines.Services;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Machines;

/// <summary>The time bounds of external calls hold when a backlog, an outage of the external system and a failover coincide (U12).</summary>
[Trait("Size", "Medium")]
public sealed class CallBacklogTests
{
    private const int Backlog = 300;

    private static readonly TimeSpan GiveUpAfter = TimeSpan.FromSeconds(1);

    /// <summary>Allows for writing the results of the whole backlog to the log, which takes several rounds.</summary>
    private static readonly TimeSpan WritingTime = Ms(300);

    private static readonly MachineDefinition Machine = new(() => new Billing(), _ => [], () => _ => { })
    {
        IsService = true,
        Responders = new[] { nameof(Charge), nameof(Notify) }.ToImmutableDictionary(name => name, _ => new CallResponder(static (_, _) => true)),
    };

    /// <summary>Selects different seeds, and with them different concurrency limits and attempt durations.</summary>
    public static TheoryData<int> Runs => [0, 1, 2, 3, 4, 5];

    [Theory]
    [MemberData(nameof(Runs))]
    public void Every_call_ends_within_one_grace_period_which_a_second_failover_does_not_restart(int run)
    {
        (SimulatedWorld world, TimeSpan outageEnd) = BeginOutage(run);
        TimeSpan madeAt = MakeCalls(world, first: 0, Backlog, hasDeadline: true).MadeAt.Elapsed;
        FailOverAt(world, madeAt + (GiveUpAfter * 0.3));
        FailOverAt(world, madeAt + (GiveUpAfter * 1.5));

        Assert.True(world.RunUntil(outageEnd, () => world.Machine!.Data.PendingCalls.Count == 0), "Calls are still pending when the outage ends.");
        Assert.InRange(world.Machine!.Time - madeAt, 2 * GiveUpAfter, (2 * GiveUpAfter) + WritingTime);
    }

    /// <summary>The <see cref="AttemptChecker"/> fails the run as soon as the retry waits although a slot is free.</summary>
    [Theory]
    [MemberData(nameof(Runs))]
    public void A_retry_does_not_wait_for_an_inherited_backlog(int run)
    {
        (SimulatedWorld world, TimeSpan outageEnd) = BeginOutage(run);
        FailOverAt(world, MakeCalls(world, first: 0, Backlog, hasDeadline: false).MadeAt.Elapsed);
        world.RunUntil(world.Queue.Now + Ms(1_000));
        PendingCall call = MakeCalls(world, first: Backlog, count: 1, hasDeadline: false);

        CallQueue queue = ((CallType)LeaderOf(world).OwnReplica!.Code!.Service!.Messages.Find(nameof(Notify))!).Queue!;
        Assert.True(world.RunUntil(outageEnd, () => queue.Find(call.Id) is { IsRetry: true, Stage: CallStage.Asking }), "The call is not retried.");
    }

    private static (SimulatedWorld World, TimeSpan OutageEnd) BeginOutage(int run)
    {
        RunPlan plain = PlainPlan.Create();
        plain = plain with { Machine = Machine, IsForming = true, Node = plain.Node with { Limits = plain.Node.Limits.With(StepLimit.DownFailures, 3) } };
        RunPlan plan = Enumerable.Range(1, 1_000).Select(seed => plain with { Seed = (ulong)seed })
            .Where(seeded => SimulatedCaller.OutageOf(seeded) is var generated && generated.From >= Ms(1_000) && generated.Until - generated.From >= Ms(6_000))
            .ElementAt(run);
        ExternalSystemOutage outage = SimulatedCaller.OutageOf(plan);
        var world = new SimulatedWorld(plan, new RunScript());
        world.Machine!.MayRunTimersAndCalls = true;
        world.Begin();
        world.RunUntil(outage.From);
        return (world, outage.Until);
    }

    private static SimulatedNode LeaderOf(SimulatedWorld world)
    {
        Assert.True(world.RunUntil(world.Queue.Now + Ms(2_000), () => world.LeaderOr(-1) is >= 0 and var at && world.Nodes[at].Node!.Raft.HasCommittedInTerm));
        return world.Nodes[world.LeaderOr(-1)];
    }

    /// <returns>The first of the calls.</returns>
    private static PendingCall MakeCalls(SimulatedWorld world, int first, int count, bool hasDeadline)
    {
        string text = $$"""Bill:{"First":{{first}},"Count":{{count}},"HasDeadline":{{(hasDeadline ? "true" : "false")}}}""";
        LeaderOf(world).Call(CallText.Read(Encoding.UTF8.GetBytes(text)));
        Assert.True(world.RunUntil(world.Queue.Now + Ms(500), () => world.Machine!.Data.PendingCalls.Count == first + count));
        return world.Machine!.Data.PendingCalls.Find($"c{first}")!;
    }

    /// <summary>Crashes the leader when the service's time has reached the given value, and waits for the next leader.</summary>
    private static void FailOverAt(SimulatedWorld world, TimeSpan serviceTime)
    {
        SimulatedNode leader = LeaderOf(world);
        world.RunUntil(world.Queue.Now + Ms(2_000), () => leader.Node!.ServiceTimeAt(leader.Now).Elapsed >= serviceTime);
        world.Perform(new CrashStep(leader.Position, Unsynced.Stays, Down: Ms(300)));
        LeaderOf(world);
    }

    internal sealed record Bill(int First, int Count, bool HasDeadline) : ICommand<bool>;

    internal sealed record Charge : ICall<bool>;

    internal sealed record Notify : ICall<bool>;

    private sealed class Billing : ReplicatedService<int>
    {
        public Billing()
            : base(0)
        {
            AddCommand<Bill, bool>((ended, bill, context) =>
            {
                foreach (int number in Enumerable.Range(bill.First, bill.Count))
                    context.Call<bool>($"c{number}", bill.HasDeadline ? new Charge() : new Notify());
                return (ended, true);
            });
            AddCall<Charge, bool>((ended, _, _, _) => ended + 1).GiveUpAfter(GiveUpAfter);
            AddCall<Notify, bool>((ended, _, _, _) => ended + 1);
        }
    }
}
