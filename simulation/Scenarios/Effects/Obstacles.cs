using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Network;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Scenarios.Effects;

/// <summary>
/// Explains why a line of a scenario cannot have an effect in the current state of the world. The methods return null if the line can have an effect.
/// </summary>
internal static class Obstacles
{
    public static string? FindForStep(Step step, SimulatedWorld world) => step switch
    {
        CutStep { Links.Count: 0 } or ClogStep { Links.Count: 0 } => "it names no link",
        HealStep when AreAllLinksOpen(world) => "no link is cut or clogged; rules end with 'pass'",
        PassStep pass when !pass.Links.Any(world.Network.Rules.HasRuleFor) => "these links have no rule; cuts end with 'heal'",
        ReleaseStep release => FindForRelease(world.Network.Rules.HeldFor(release), world),
        WireStep wire when world.Clients[wire.Client].Native?.Wire is not { State: WireState.Open } => $"c{wire.Client} has no open connection",
        RestartClientStep restart when world.Clients[restart.Client].Native is not null => "a native client cannot restart; 'reset' breaks its connection",
        RestartClientStep restart when world.Clients[restart.Client].Latest is null => $"c{restart.Client} has nothing to forget",
        BackupStep backup => world.Backups.FindObstacle(world.Nodes[backup.Node], backup.IsOfDirectory),
        DrillStep drill => world.Backups.Drills.FindObstacle(world.Nodes[drill.Node]),
        RestoreStep when world.Backups.Count == 0 => "there is no backup",
        NodeStep ofNode => FindForMachine(ofNode, world.Nodes[ofNode.Node], world.Queue.Now) ?? FindForProcess(ofNode, world.Nodes[ofNode.Node], world),
        _ => null,
    };

    public static string? FindForCampaign(SimulatedNode node) => IfDown(node) ?? FindForElection(node);

    public static string? FindForElection(SimulatedNode node) => node.IsLeader ? $"{node.Id} is already the leader" : null;

    private static string? FindForRelease(List<FrameRules.Held> frames, SimulatedWorld world) => frames.Count == 0
        ? "no such frame is held"
        : frames.Select(held => IfCut(held.Link.From, held.Link.To, world)).FirstOrDefault(reason => reason is not null);

    private static string? FindForMachine(NodeStep step, SimulatedNode node, TimeSpan now) => step switch
    {
        ClockJumpStep { By.Ticks: 0 } => "the clock jump is zero",
        ClockRateStep { Duration.Ticks: 0 } or DiskFullStep { Duration.Ticks: 0 } => "its duration is zero",
        ClockRateStep { Rate: 1 } when node.Clock.Rate == 1 => $"the clock of {node.Id} already has that rate",
        SlowStep { Factor: 1 } when !node.IsSlow => "x1 is the normal speed",

        // A machine can lose power while its process is down.
        CrashStep { Unsynced: Unsynced.Stays } or ClockJumpStep => IfDown(node),
        RestartStep when node.Node is not null => $"{node.Id} is still running",
        RestartStep when node.IsBroken || node.FinalState == FinalState.Down => $"{node.Id} is permanently down",
        InstallStep install when node.Installed.Level == install.Level => $"{node.Id} already has that version installed",
        RollbackStep when node.Image is null => $"there is no image of {node.Id}",
        DiskResumeStep resume when !IsEndless(HangsUntil(node, resume.Part), now) => "only what hangs without 'for' can resume",
        DiskAdvanceStep advance when !node.HasWaitingJob(advance.Part) => "no disk job is waiting; the disk must hang without 'for', and time must pass",
        _ => null,
    };

    private static string? FindForProcess(NodeStep step, SimulatedNode node, SimulatedWorld world) => step switch
    {
        not (StopStep or CrashInPassStep or PauseStep or ResumeStep or SlowStep or ProposeStep or ReadStormStep or ThreadReadStep or WrongEffectStep
            or ForgeStep or SendStep or AcceptLossStep or SaveSnapshotStep or MembershipStep
            or AdminRequestStep or TransferStep or UpgradeStep or SuspectStep) => null,
        _ when node.Node is null => IfDown(node),
        _ when node.HasLeftLoop || (step is StopStep && node.IsStopping) => $"{node.Id} is stopping",
        MembershipStep or AdminRequestStep or TransferStep or UpgradeStep or ForgeStep or SuspectStep when node.PausedUntil > world.Queue.Now =>
            $"{node.Id} is paused",
        ResumeStep when node.PausedUntil <= world.Queue.Now => $"{node.Id} is not paused",
        MembershipStep or TransferStep or UpgradeStep or ReadStormStep when !node.IsLeader => $"{node.Id} is not the leader",
        SuspectStep when node.IsLeader => $"{node.Id} is the leader",
        ProposeStep or SuspectStep when node.Node.Raft.Leader.IsNone => $"{node.Id} has no known leader",
        AcceptLossStep when !node.Node.Raft.IsRecovering => $"{node.Id} is not recovering",
        SaveSnapshotStep when node.Node.AppliedIndex == node.Node.Raft.Snapshot.Last.Index => $"{node.Id} has applied nothing since its last snapshot",
        SendStep send => IfDown(world.Nodes[send.From]) ?? IfCut(send.From, send.Node, world),
        ForgeStep forge when !world.CanForge(forge) =>
            IfDown(world.Nodes[forge.From]) ?? IfCut(forge.From, forge.Node, world) ?? $"{node.Id} could not detect the forgery at this point",
        _ => null,
    };

    private static string? IfDown(SimulatedNode node) => node.Node is null ? $"{node.Id} is down" : null;

    private static string? IfCut(int from, int to, SimulatedWorld world) => world.Network.IsCut(from, to) ? $"n{from + 1}>n{to + 1} is cut" : null;

    private static bool IsEndless(TimeSpan until, TimeSpan now) => until - now >= Lasting.Forever / 2;

    private static TimeSpan HangsUntil(SimulatedNode node, DiskPart part) =>
        part == DiskPart.Log ? node.DiskWorker.HangsUntil : part == DiskPart.Snapshots ? node.SnapshotWorker.HangsUntil : node.DiskHangsUntil;

    private static bool AreAllLinksOpen(SimulatedWorld world)
    {
        int[] nodes = [.. Enumerable.Range(0, world.Nodes.Length)];
        return nodes.All(from => nodes.All(to => world.Network.IsOpen(from, to)));
    }
}
