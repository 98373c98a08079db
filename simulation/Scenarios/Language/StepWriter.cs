using System.Globalization;
using System.Text;
using DEngine.Core.Members;
using DEngine.Protocol.Messages;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.Workload;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Scenarios.Language;

/// <summary>Formats steps in the scenario language.</summary>
internal static class StepWriter
{
    /// <summary>Formats a step.</summary>
    /// <param name="step">The step to format.</param>
    /// <param name="nodes">The number of nodes, if it is known. Sets of links are then named by their shape.</param>
    public static string Write(Step step, int nodes = 0) => step switch
    {
        CrashStep crash => $"crash n{crash.Node + 1}{Suffix(crash.Unsynced)}{DurationClause(crash.Down)}",
        CrashInPassStep crash => $"crash n{crash.Node + 1} before effect {crash.Effects}{DurationClause(crash.Down)}",
        CrashNewLeaderStep crash => $"crash n{crash.Node + 1} leading term {crash.Term} before effect {crash.Effects}{DurationClause(crash.Down)}",
        StopStep stop => $"stop n{stop.Node + 1}{DurationClause(stop.Down)}",
        RestartStep restart => $"restart n{restart.Node + 1}",
        RestartClientStep restart => $"restart c{restart.Client}",
        SendStep send => FrameText.Write(send),
        NamedDamageStep corruption => WriteCorruption(corruption),
        DiskResumeStep resume => $"disk n{resume.Node + 1} resumes{DiskPartClause(resume.Part)}",
        DiskAdvanceStep advance => $"disk n{advance.Node + 1} advances{DiskPartClause(advance.Part)}",
        DiskFaultStep fault => WriteDiskFault(fault),
        DiskHangStep hang => $"disk n{hang.Node + 1} hangs{DiskPartClause(hang.Part)}{DurationClause(hang.Duration)}",
        DiskFullStep full => $"disk n{full.Node + 1} full but {full.FreeBytes}{DurationClause(full.Duration)}",
        DamageStep corruption => $"disk n{corruption.Node + 1} damages {corruption.Role?.ToString() ?? "First"} back {corruption.Back} with {corruption.Kind}",
        TransferCorruptionStep corruption => $"disk n{corruption.Node + 1} damages transfer at {corruption.Offset}",
        ReadOutageStep outage => $"disk n{outage.Node + 1} cannot read {outage.Files}{DurationClause(outage.Duration)}",
        ReturnFilesStep files => $"disk n{files.Node + 1} regains files",
        MisdirectStep write => $"disk n{write.Node + 1} misdirects by {write.Sectors}",
        BadSectorStep { Bytes: 0 } sector => $"disk n{sector.Node + 1} cannot read value {sector.Value}",
        BadSectorStep sector => $"disk n{sector.Node + 1} cannot read value {sector.Value} over {sector.Bytes}",
        BitRotStep { Bytes: 0 } bitRot => $"disk n{bitRot.Node + 1} damages {(bitRot.IsInValue ? "value" : "at")} {bitRot.Where}",
        BitRotStep bitRot => $"disk n{bitRot.Node + 1} damages {(bitRot.IsInValue ? "value" : "at")} {bitRot.Where} over {bitRot.Bytes}",
        PartLossStep loss => $"disk n{loss.Node + 1} {WriteLoss(loss)}{DurationClause(loss.Down)}",
        PauseStep pause => $"pause n{pause.Node + 1}{DurationClause(pause.Duration)}",
        ResumeStep resume => $"resume n{resume.Node + 1}",
        SlowStep slow => $"slow n{slow.Node + 1} x{slow.Factor}{DurationClause(slow.Duration)}",
        ClockJumpStep jump => $"clock n{jump.Node + 1} jumps {Times.Write(jump.By)}",
        ClockRateStep rate => string.Create(CultureInfo.InvariantCulture, $"clock n{rate.Node + 1} rate {rate.Rate:R}{DurationClause(rate.Duration)}"),
        TransferStep transfer => $"transfer n{transfer.Node + 1}{(transfer.Target < 0 ? "" : $" to n{transfer.Target + 1}")}",
        ProposeStep propose => $"propose n{propose.Node + 1} x{propose.Count}",
        SaveSnapshotStep save => $"snapshot n{save.Node + 1}",
        AcceptLossStep accept => $"accept-loss n{accept.Node + 1}",
        InstallStep install => $"install n{install.Node + 1} {install.Level}",
        SuspectStep suspect => $"suspect n{suspect.Node + 1}",
        UpgradeStep upgrade => $"upgrade n{upgrade.Node + 1}",
        WrongEffectStep wrong => $"corrupt n{wrong.Node + 1}",
        CutStep cut => $"{LinkShapes.Write(cut.Links, nodes)}{DurationClause(cut.Duration)}",
        ClogStep clog => $"clog {WriteLinks(clog.Links)}{DurationClause(clog.Duration)}",
        EchoStep echo => $"echo n{echo.Node + 1} {echo.Count} from {echo.Back} back{(echo.Kind is { } kind ? $" {kind}" : "")}",
        HealStep => "heal",
        WireStep wire => $"{(wire.IsReset ? "reset" : "hang")} c{wire.Client}",
        MembershipStep members =>
            $"members n{members.Node + 1}{string.Concat(members.Changes.Select(c => $" n{c.Node + 1} {c.Target.ToString().ToLowerInvariant()}"))}",
        AdminRequestStep adminRequest => $"order n{adminRequest.Node + 1} {WriteAdminRequest(adminRequest)}{DurationClause(adminRequest.Timeout)}",
        ReplaceStep replace => $"replace n{replace.Node + 1}{DurationClause(replace.Timeout)}",
        WipeStep wipe => $"wipe n{wipe.Node + 1}{DurationClause(wipe.Down)}",
        ImageStep image => $"image n{image.Node + 1}",
        RollbackStep rollback => $"rollback n{rollback.Node + 1}{(rollback.IsPartial ? " but identity" : "")}{DurationClause(rollback.Down)}",
        MisplaceStep misplace => $"misplace n{misplace.Node + 1} from n{misplace.From + 1}{DurationClause(misplace.Down)}",
        SwapStep swap => $"swap n{swap.Node + 1} n{swap.Other + 1}{DurationClause(swap.Down)}",
        BackupStep backup => $"backup n{backup.Node + 1}{(backup.IsOfDirectory ? " directory" : "")}",
        DrillStep drill => $"drill n{drill.Node + 1} {drill.Tool} harming {drill.Fault} seed {drill.Seed}",
        RestoreStep restore => $"restore n{restore.Node + 1}{(restore.IsFormed ? " formed" : "")}{DurationClause(restore.Down)}",
        ForeignDirectoryStep estrange => $"estrange n{estrange.Node + 1} x{estrange.Entries} term {estrange.Term}{DurationClause(estrange.Down)}",
        RuleStep rule => $"{rule.Action.ToString().ToLowerInvariant()} {WriteLinks(rule.Links)}{(rule.Kind is { } kind ? $" {kind}" : "")}",
        PassStep pass => $"pass {WriteLinks(pass.Links)}",
        ReleaseStep release => WriteRelease(release),
        ThreadReadStep read => WriteThread(read),
        ForgeStep forge => $"forge n{forge.From + 1}>n{forge.Node + 1} {Write(forge.What)}{(forge.By == 1 ? "" : $" by {forge.By}")}",
        ReadStormStep reads => $"reads n{reads.Node + 1} x{reads.Count}",
        OperationStep operation => WriteOperation(operation),
        _ => throw new InvalidOperationException($"unknown step {step}"),
    };

    public static string Write(in FrameName frame, in FrameFate fate, int nodes)
    {
        string kind = frame.Kind is { } named ? $" {named}" : "";
        string term = frame.Term > 0 ? $" of term {frame.Term}" : "";
        string name = $"{EndpointName(frame.From, nodes)}>{EndpointName(frame.To, nodes)}{kind}{term} #{frame.Ordinal}";
        return fate.Kind switch
        {
            FateKind.Lost => $"lose {name}",
            FateKind.Copied => $"double {name} after {Times.Write(fate.Extra)}",
            FateKind.Late => $"postpone {name} by {Times.Write(fate.Extra)}",
            FateKind.Corrupted => $"damage {name} at bit {fate.Bit}",
            _ => throw new InvalidOperationException($"unknown fate {fate.Kind}"),
        };
    }

    public static string Write(StoreAction action) => string.Concat(action.ToString().Select(char.ToLowerInvariant));

    /// <summary>Formats the name in lowercase with hyphens between the words, as in second-heartbeat.</summary>
    public static string Write(Forgery what) =>
        string.Concat(what.ToString().Select((letter, i) => (i > 0 && char.IsAsciiLetterUpper(letter) ? "-" : "") + char.ToLowerInvariant(letter)));

    private static string WriteLoss(PartLossStep loss)
    {
        string bytes = loss.Bytes == 0 ? "" : $"{loss.Bytes} bytes of ";
        return loss.Part switch
        {
            DirectoryPart.NewestSegment => $"loses {bytes}newest segment",
            DirectoryPart.AllSegments => "loses all segments",
            DirectoryPart.OlderSegment => $"loses older segment {loss.Bytes}",
            DirectoryPart.Page => $"loses page {loss.Bytes}",
            DirectoryPart.Identity => "loses identity",
            DirectoryPart.HardState => $"loses {bytes}hard-state",
            DirectoryPart.NewestSnapshot => $"loses {bytes}newest snapshot",
            DirectoryPart.LastRecords when loss.Bytes <= 1 => "garbles last record",
            DirectoryPart.LastRecords => $"garbles last {loss.Bytes} records",
            DirectoryPart.LongRecord => $"garbles long record {loss.Bytes}",
            _ => throw new InvalidOperationException($"unknown part {loss.Part}"),
        };
    }

    private static string WriteDiskFault(DiskFaultStep fault)
    {
        string what = fault.Fault switch
        {
            DiskFaultKind.CrashBefore => "ends the process before",
            DiskFaultKind.CrashDuring => $"ends the process after {fault.KeptBytes} bytes of",
            DiskFaultKind.CrashAfter => "ends the process after",
            DiskFaultKind.IoError => "fails",
            DiskFaultKind.Full => $"is full after {fault.KeptBytes} bytes of",
            _ => throw new InvalidOperationException($"no step has the fault {fault.Fault}"),
        };
        string operation = fault.Operation?.ToString().ToLowerInvariant() ?? "change";
        string dropped = fault.IsDropped ? " losing what was not synced" : "";
        return $"disk n{fault.Node + 1} {what} {operation} {fault.Count}{dropped}{DurationClause(fault.Down)}";
    }

    private static string WriteCorruption(NamedDamageStep corruption)
    {
        string what = corruption.Entry is { } index ? $"entry {index}" : corruption.IsIdentity ? "identity" : "hard-state";
        return $"disk n{corruption.Node + 1} damages {what} at {corruption.Offset}{(corruption.Bytes == 0 ? "" : $" over {corruption.Bytes}")}";
    }

    private static string WriteRelease(ReleaseStep release)
    {
        string count = release.Count == int.MaxValue ? "" : $" {release.Count}";
        return $"release {WriteLinks(release.Links)}{(release.Kind is { } kind ? $" {kind}" : "")}{count}{(release.LastFirst ? " last first" : "")}";
    }

    private static string WriteThread(ThreadReadStep read)
    {
        string count = read.Count == 1 ? "" : $" {read.Count}";
        string stall = read.Stall == TimeSpan.Zero ? "" : $" after {Times.Write(read.Stall)}";
        return $"thread n{read.Node + 1} {(read.Consistency == ReadConsistency.Lease ? "lease" : "eventual")}-get {read.Key} at "
            + $"{read.Point.ToString().ToLowerInvariant()}{count}{stall}";
    }

    private static string WriteOperation(OperationStep step)
    {
        var text = new StringBuilder($"c{step.Client}#{step.Number} ");
        if (step.Store != StoreAction.None) return WriteRoute(text.Append("store ").Append(Write(step.Store)), step);
        if (step.Consistency == ReadConsistency.Lease) text.Append("lease-");
        if (step.Consistency == ReadConsistency.Eventual) text.Append("eventual-");
        text.Append(step.Function switch
        {
            ClientFunction.Read => "get ",
            ClientFunction.Write => "put ",
            ClientFunction.Cas => "cas ",
            ClientFunction.Append => "append ",
            ClientFunction.Add => "add ",
            ClientFunction.Scan => "scan ",
            ClientFunction.Delete => "delete ",
            _ => throw new InvalidOperationException($"unknown function {step.Function}"),
        });
        text.Append(step is { Function: ClientFunction.Scan, Key: "" } ? "all" : step.Key);
        if (step.Function == ClientFunction.Cas) text.Append(' ').Append(step.Expected ?? "last");
        if (step.Function is ClientFunction.Write or ClientFunction.Cas or ClientFunction.Append) text.Append(' ').Append(WriteValue(step.Value));
        if (step is { Function: ClientFunction.Add, Value.Length: > 0 }) text.Append(" proposing ").Append(ProposalText.WriteCommand(step.Value));
        if (step.Function == ClientFunction.Add) text.Append(ProposalText.WriteSkip(step.TimeSkip)).Append(ProposalText.WriteAim(step.Aim));
        return WriteRoute(text, step);
    }

    private static string WriteRoute(StringBuilder text, OperationStep step)
    {
        if (step.FromFollower) text.Append(" from follower");
        if (step.ThroughNode) text.Append(" through node");
        if (step.Via is { } via) text.Append(CultureInfo.InvariantCulture, $" via n{via + 1}");
        if (step.Timeout is { } timeout) text.Append(DurationClause(timeout));
        return text.ToString();
    }

    /// <summary>Formats a value. A long value is a short one that is padded with dots, so only its start and its length are written.</summary>
    private static string WriteValue(string value)
    {
        string core = value.TrimEnd('.');
        return core.Length == value.Length ? value : $"{core} length {value.Length}";
    }

    public static string WriteLinks(IReadOnlyList<Link> links)
    {
        var words = new List<string>();
        foreach (Link link in links)
        {
            bool isBoth = links.Contains(new Link(link.To, link.From));
            if (!isBoth) words.Add($"n{link.From + 1}>n{link.To + 1}");
            else if (link.From < link.To) words.Add($"n{link.From + 1}<>n{link.To + 1}");
        }

        return words.Count == 0 ? "nothing" : string.Join(' ', words);
    }

    private static string EndpointName(int position, int nodes) => position < nodes ? $"n{position + 1}" : $"c{position - nodes}";

    private static string DiskPartClause(DiskPart part) => part switch
    {
        DiskPart.Log => " in log",
        DiskPart.Snapshots => " in snapshots",
        _ => "",
    };

    private static string DurationClause(TimeSpan duration) => duration >= Lasting.Forever ? "" : $" for {Times.Write(duration)}";

    private static string Suffix(Unsynced unsynced) => unsynced switch
    {
        Unsynced.Stays => "",
        Unsynced.Lost => " losing what was not synced",
        Unsynced.Kept => " keeping what was not synced",
        _ => " keeping some of what was not synced",
    };

    private static string WriteAdminRequest(AdminRequestStep adminRequest) => adminRequest.Verb switch
    {
        AdminRequestVerb.Change =>
            string.Join(' ', adminRequest.Changes.Select(c => $"{(c.Target == MembershipTarget.Voter ? "promote" : "remove")} n{c.Node + 1}")),
        AdminRequestVerb.Transfer => adminRequest.Changes.Count == 0 ? "transfer" : $"transfer to n{adminRequest.Changes[0].Node + 1}",
        _ => $"{adminRequest.Verb.ToString().ToLowerInvariant()} n{adminRequest.Changes[0].Node + 1}",
    };
}
