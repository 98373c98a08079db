using DEngine.Core.Members;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Wire;
using DEngine.Simulation.Nemesis;
using DEngine.Simulation.Oracle;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World.Network;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Scenarios.Language;

/// <summary>Parses the steps that are applied to the world.</summary>
internal sealed class StepParser(RunPlan plan)
{
    /// <summary>The keywords that begin a step, each with the parser for the rest of its line.</summary>
    public Dictionary<string, Func<Words, Step>> Verbs => field ??= new()
    {
        ["crash"] = ReadCrash,
        ["stop"] = words => new StopStep(words.Node(plan), words.For()),
        ["restart"] = words => Words.IsClient(words.Peek)
            ? new RestartClientStep(words.Client(plan, words.Next("a client")))
            : new RestartStep(words.Node(plan)),
        ["disk"] = ReadDisk,
        ["pause"] = words => new PauseStep(words.Node(plan), words.For()),
        ["resume"] = words => new ResumeStep(words.Node(plan)),
        ["slow"] = words => new SlowStep(words.Node(plan), words.Times(), words.For()),
        ["clock"] = ReadClock,
        ["transfer"] = words => new TransferStep(words.Node(plan), words.Skip("to") ? words.Node(plan) : -1),
        ["propose"] = words => new ProposeStep(words.Node(plan), words.AtEnd ? 1 : words.Times()),
        ["snapshot"] = words => new SaveSnapshotStep(words.Node(plan)),
        ["accept-loss"] = words => new AcceptLossStep(words.Node(plan)),
        ["install"] = words => new InstallStep(words.Node(plan), ReadInstalled(words)),
        ["upgrade"] = words => new UpgradeStep(words.Node(plan)),
        ["suspect"] = words => new SuspectStep(words.Node(plan)),
        ["corrupt"] = words => new WrongEffectStep(words.Node(plan)),
        ["echo"] = ReadEcho,
        ["heal"] = _ => new HealStep(),
        ["reset"] = words => new WireStep(words.Client(plan, words.Next("a client")), IsReset: true),
        ["hang"] = words => new WireStep(words.Client(plan, words.Next("a client")), IsReset: false),
        ["members"] = ReadMembers,
        ["order"] = ReadAdminRequest,
        ["replace"] = words => new ReplaceStep(words.Node(plan), words.For()),
        ["wipe"] = words => new WipeStep(words.Node(plan), words.For()),
        ["image"] = words => new ImageStep(words.Node(plan)),
        ["rollback"] = words => ReadRollback(words, plan),
        ["misplace"] = words => ReadMisplaced(words, isSwap: false),
        ["swap"] = words => ReadMisplaced(words, isSwap: true),
        ["estrange"] = ReadForeignDirectory,
        ["backup"] = words => new BackupStep(words.Node(plan), words.Skip("directory")),
        ["drill"] = words => new DrillStep(words.Node(plan), ReadName<OfflineTool>(words),
            ReadName<DrillFault>(words.Expect("harming")), words.Expect("seed").Number("seed", 0, int.MaxValue)),
        ["restore"] = words => new RestoreStep(words.Node(plan), words.Skip("formed"), words.For()),
        ["cut"] = words => new CutStep(ReadCut(words), words.For()),
        ["isolate"] = words => new CutStep(Shapes.Isolate(plan.NodeCount, words.Node(plan), words.Skip("but") ? words.Node(plan) : -1), words.For()),
        ["deafen"] = words => new CutStep(Shapes.IncomingLinks(plan.NodeCount, words.Node(plan)), words.For()),
        ["silence"] = words => new CutStep(Shapes.OutgoingLinks(plan.NodeCount, words.Node(plan)), words.For()),
        ["clog"] = words => new ClogStep(ReadCut(words), words.For()),
        ["pass"] = words => new PassStep(words.Links(plan)),
        ["release"] = ReadRelease,
        ["thread"] = ReadThread,
        ["forge"] = ReadForgery,
        ["reads"] = words => new ReadStormStep(words.Node(plan), words.Times()),
        ["send"] = words => FrameText.Read(words, plan),
        ["drop"] = words => new RuleStep(words.Links(plan), ReadKind(words), RuleAction.Drop),
        ["hold"] = words => new RuleStep(words.Links(plan), ReadKind(words), RuleAction.Hold),
        ["copy"] = words => new RuleStep(words.Links(plan), ReadKind(words), RuleAction.Copy),
    };

    /// <summary>Parses a step. Returns null if the line's first word does not begin a step.</summary>
    public Step? TryRead(Words words)
    {
        if (!Verbs.ContainsKey(words.Peek)) return null;
        Step step = Verbs[words.Next("a word")](words);
        words.End();
        return step;
    }

    /// <summary>Parses a node, and the node whose data directory it gets.</summary>
    private Step ReadMisplaced(Words words, bool isSwap)
    {
        int node = words.Node(plan);
        if (!isSwap) words.Expect("from");
        int other = words.Node(plan);
        if (node == other) throw words.SyntaxError("a node's directory cannot be misplaced on the same node; name two different nodes");
        return isSwap ? new SwapStep(node, other, words.For()) : new MisplaceStep(node, other, words.For());
    }

    private ForeignDirectoryStep ReadForeignDirectory(Words words)
    {
        int node = words.Node(plan);
        int entries = words.Times();
        words.Expect("term");
        return new ForeignDirectoryStep(node, entries, words.Number("term", 1, long.MaxValue), words.For());
    }

    private Step ReadCrash(Words words)
    {
        int node = words.Node(plan);
        if (words.Skip("leading"))
        {
            words.Expect("term");
            long term = words.Number("term", 1, long.MaxValue);
            return new CrashNewLeaderStep(node, term, ReadEffect(words), words.For());
        }

        if (words.Peek == "before") return new CrashInPassStep(node, ReadEffect(words), words.For());
        Unsynced unsynced = Unsynced.Stays;
        if (words.Peek is "losing" or "keeping")
        {
            unsynced = words.Skip("losing") ? Unsynced.Lost : words.Skip("keeping") && words.Skip("some") ? Unsynced.Shuffled : Unsynced.Kept;
            words.Skip("of");
            ExpectUnsynced(words);
        }

        return new CrashStep(node, unsynced, words.For());
    }

    private static void ExpectUnsynced(Words words)
    {
        foreach (string word in (string[])["what", "was", "not", "synced"]) words.Expect(word);
    }

    private static RollbackStep ReadRollback(Words words, RunPlan plan)
    {
        int node = words.Node(plan);
        bool isPartial = words.Skip("but");
        if (isPartial) words.Expect("identity");
        return new RollbackStep(node, words.For(), isPartial);
    }

    private static long ReadEffect(Words words)
    {
        words.Expect("before");
        words.Expect("effect");
        return words.Number("number of an effect", 1, int.MaxValue);
    }

    private static DiskHangStep ReadHang(int node, Words words)
    {
        DiskPart part = ReadPart(words);
        return new DiskHangStep(node, words.For(), part);
    }

    private static DiskPart ReadPart(Words words)
    {
        if (!words.Skip("in")) return DiskPart.Whole;
        if (words.Skip("log")) return DiskPart.Log;
        words.Expect("snapshots");
        return DiskPart.Snapshots;
    }

    /// <summary>Parses a corruption step. The location is given by its position among all bytes, by its role, or by its name.</summary>
    private static Step ReadCorruption(int node, Words words)
    {
        if (words.Skip("value")) return new BitRotStep(node, words.Number("number", 0, long.MaxValue), ReadExtent(words), IsInValue: true);
        if (words.Skip("transfer")) return new TransferCorruptionStep(node, words.Skip("at") ? words.Number("offset", 0, long.MaxValue) : 0);
        if (words.Skip("at")) return new BitRotStep(node, words.Number("place", 0, long.MaxValue), ReadExtent(words));
        if (char.IsAsciiLetterUpper(words.Peek.FirstOrDefault())) return ReadCorruptionByRole(node, words);
        long? entry = words.Skip("entry") ? words.Number("index", 1, long.MaxValue) : null;
        bool isIdentity = entry is null && words.Skip("identity");
        if (entry is null && !isIdentity) words.Expect("hard-state");
        int offset = words.Skip("at") ? (int)words.Number("offset", 0, 1 << 26) : 0;
        return new NamedDamageStep(node, entry, offset, ReadExtent(words), isIdentity);
    }

    private static NodeStep ReadBadSector(int node, Words words)
    {
        words.Expect("read");
        if (!words.Skip("value")) return new ReadOutageStep(node, ReadName<ReadFiles>(words), words.For());
        return new BadSectorStep(node, words.Number("number", 0, long.MaxValue), ReadExtent(words));
    }

    private static int ReadExtent(Words words) => words.Skip("over") ? (int)words.Number("number of bytes", 1, 1 << 20) : 0;

    private Step ReadDisk(Words words)
    {
        int node = words.Node(plan);

        // Released scenario files say 'rots at' for 'damages at'.
        if (words.Skip("damages") || words.Skip("rots")) return ReadCorruption(node, words);
        if (words.Skip("cannot")) return ReadBadSector(node, words);
        if (words.Skip("resumes")) return new DiskResumeStep(node, ReadPart(words));
        if (words.Skip("advances")) return new DiskAdvanceStep(node, ReadPart(words));
        if (words.Skip("hangs")) return ReadHang(node, words);
        if (words.Skip("full")) return new DiskFullStep(node, words.Skip("but") ? words.Number("number of bytes", 0, long.MaxValue / 4) : 0, words.For());
        if (words.Skip("loses")) return ReadLoss(node, words);
        if (words.Skip("garbles")) return ReadGarbage(node, words);

        if (words.Skip("regains"))
        {
            words.Expect("files");
            return new ReturnFilesStep(node);
        }

        if (words.Skip("misdirects"))
        {
            words.Expect("by");
            return new MisdirectStep(node, (int)words.Number("sectors", 1, 1 << 20));
        }

        int kept = 0;
        DiskFaultKind fault;
        if (words.Skip("fails"))
        {
            fault = DiskFaultKind.IoError;
        }
        else if (words.Skip("is"))
        {
            fault = DiskFaultKind.Full;
            foreach (string word in (string[])["full", "after"]) words.Expect(word);
            kept = ReadKept(words);
        }
        else
        {
            foreach (string word in (string[])["ends", "the", "process"]) words.Expect(word);
            fault = words.Skip("before") ? DiskFaultKind.CrashBefore : DiskFaultKind.CrashAfter;
            if (fault == DiskFaultKind.CrashAfter)
            {
                words.Expect("after");
                if (char.IsAsciiDigit(words.Peek.FirstOrDefault()))
                {
                    fault = DiskFaultKind.CrashDuring;
                    kept = ReadKept(words);
                }
            }
        }

        string operation = words.Next("a disk operation");
        DiskOperationKind? kind = null;
        if (operation != "change")
        {
            bool isKnown = Enum.TryParse(operation, ignoreCase: true, out DiskOperationKind found) && Enum.IsDefined(found);
            kind = isKnown
                ? found
                : throw words.SyntaxError($"'{operation}' is not a disk operation; expected write, sync, rename, create, syncdirectory, or 'change' for any");
        }

        int count = (int)words.Number("count", 1, int.MaxValue);
        bool isDropped = fault == DiskFaultKind.IoError && words.Skip("losing");
        if (isDropped) ExpectUnsynced(words);
        return new DiskFaultStep(node, fault, kind, count, kept, words.For(), isDropped);
    }

    /// <summary>Parses the loss of a file in the data directory, or of a number of bytes at the end of the file.</summary>
    private static PartLossStep ReadLoss(int node, Words words)
    {
        if (words.Skip("all"))
        {
            words.Expect("segments");
            return new PartLossStep(node, DirectoryPart.AllSegments, 0, words.For());
        }

        if (words.Skip("older"))
        {
            words.Expect("segment");
            return new PartLossStep(node, DirectoryPart.OlderSegment, (int)words.Number("number of a segment", 0, int.MaxValue), words.For());
        }

        if (words.Skip("page")) return new PartLossStep(node, DirectoryPart.Page, (int)words.Number("number of a page", 0, int.MaxValue), words.For());
        if (words.Skip("identity")) return new PartLossStep(node, DirectoryPart.Identity, 0, words.For());
        int bytes = char.IsAsciiDigit(words.Peek.FirstOrDefault()) ? ReadKept(words) : 0;
        DirectoryPart part = DirectoryPart.HardState;
        if (!words.Skip("hard-state"))
        {
            words.Expect("newest");
            part = words.Skip("snapshot") ? DirectoryPart.NewestSnapshot : DirectoryPart.NewestSegment;
            if (part == DirectoryPart.NewestSegment) words.Expect("segment");
        }

        return new PartLossStep(node, part, bytes, words.For());
    }

    /// <summary>Parses which records to garble: the last record, the last several records, or a long record.</summary>
    private static PartLossStep ReadGarbage(int node, Words words)
    {
        if (!words.Skip("last"))
        {
            words.Expect("long");
            words.Expect("record");
            return new PartLossStep(node, DirectoryPart.LongRecord, (int)words.Number("number of a record", 0, int.MaxValue), words.For());
        }

        int count = 1;
        if (!words.Skip("record"))
        {
            count = (int)words.Number("number of records", 1, int.MaxValue);
            words.Expect("records");
        }

        return new PartLossStep(node, DirectoryPart.LastRecords, count, words.For());
    }

    private static int ReadKept(Words words)
    {
        int kept = (int)words.Number("number of bytes", 0, int.MaxValue);
        words.Expect("bytes");
        words.Expect("of");
        return kept;
    }

    /// <summary>Parses an admin request: the node that receives it, followed by the action and the nodes that it affects.</summary>
    private AdminRequestStep ReadAdminRequest(Words words)
    {
        int asked = words.Node(plan);
        AdminRequestVerb verb = words.Skip("join") ? AdminRequestVerb.Join : words.Skip("misjoin") ? AdminRequestVerb.Misjoin
            : words.Skip("transfer") ? AdminRequestVerb.Transfer : AdminRequestVerb.Change;
        var changes = new List<MemberChange>();
        if (verb is AdminRequestVerb.Join or AdminRequestVerb.Misjoin || (verb == AdminRequestVerb.Transfer && words.Skip("to")))
            changes.Add(new(words.Node(plan), default));
        while (verb == AdminRequestVerb.Change && words.Peek is "promote" or "remove")
        {
            MembershipTarget target = words.Next("a verb") == "promote" ? MembershipTarget.Voter : MembershipTarget.Removed;
            changes.Add(new MemberChange(words.Node(plan), target));
        }

        if (verb == AdminRequestVerb.Change && (changes.Count == 0 || changes.DistinctBy(change => change.Node).Count() < changes.Count))
            throw words.SyntaxError("'order' must be followed by join, misjoin, transfer, or promote and remove clauses that name each node once");
        return new AdminRequestStep(asked, verb, changes, words.For());
    }

    private MembershipStep ReadMembers(Words words)
    {
        int asked = words.Node(plan);
        var changes = new List<MemberChange>();
        while (!words.AtEnd)
        {
            int node = words.Node(plan);
            string target = words.Next("the node's new role");
            bool isKnown = Enum.TryParse(target, ignoreCase: true, out MembershipTarget found) && Enum.IsDefined(found);
            changes.Add(new MemberChange(
                node, isKnown ? found : throw words.SyntaxError($"'{target}' is not a membership role; expected learner, voter or removed")));
        }

        return changes.Count > 0
            ? new MembershipStep(asked, changes)
            : throw words.SyntaxError("a membership change must name a node and its new role, such as n4 learner");
    }

    /// <summary>Parses a thread read: the node, the kind of read, the key, and the point in a pass.</summary>
    private ThreadReadStep ReadThread(Words words)
    {
        int node = words.Node(plan);
        string asked = words.Next("lease-get or eventual-get");
        ReadConsistency consistency = asked switch
        {
            "lease-get" => ReadConsistency.Lease,
            "eventual-get" => ReadConsistency.Eventual,
            _ => throw words.SyntaxError($"'{asked}' is not a read that a thread can do outside the event loop; expected lease-get or eventual-get"),
        };
        string key = words.Next("a key");
        words.Expect("at");
        string at = words.Next("a point in a pass");
        if (!Enum.TryParse(at, ignoreCase: true, out PassPoint point) || !Enum.IsDefined(point))
            throw words.SyntaxError($"'{at}' is not a point in a pass; expected rest, send, apply, publish or answer");
        int count = char.IsAsciiDigit(words.Peek.FirstOrDefault()) ? (int)words.Number("count", 1, int.MaxValue) : 1;
        TimeSpan stall = words.Skip("after") ? words.Time("the duration of the stall") : TimeSpan.Zero;
        return new ThreadReadStep(node, consistency, key, point) { Count = count, Stall = stall };
    }

    /// <summary>Parses a forgery: the link from the sender to the receiver, the kind of forgery, and by how much it is wrong.</summary>
    private ForgeStep ReadForgery(Words words)
    {
        Link link = words.Link(plan, words.Next("a link"));
        string kindName = words.Next("the kind of forgery");
        bool isKnown = Enum.TryParse(kindName.Replace("-", "", StringComparison.Ordinal), ignoreCase: true, out Forgery what) && Enum.IsDefined(what);
        if (!isKnown)
            throw words.SyntaxError(
                $"'{kindName}' is not a kind of forgery; expected one of {string.Join(", ", Enum.GetValues<Forgery>().Select(StepWriter.Write))}");
        return new ForgeStep(link.To, link.From, what, words.Skip("by") ? words.Number("number", 1, 1L << 40) : 1);
    }

    private EchoStep ReadEcho(Words words)
    {
        int node = words.Node(plan);
        int count = (int)words.Number("number of frames", 1, Echoes.FramesKept);
        words.Expect("from");
        int back = (int)words.Number("number of frames", 1, Echoes.FramesKept);
        words.Expect("back");
        return new EchoStep(node, back, count, ReadKind(words));
    }

    private Step ReadClock(Words words)
    {
        int node = words.Node(plan);
        if (words.Skip("jumps")) return new ClockJumpStep(node, words.Time("the size of the clock jump"));
        if (words.Skip("stands")) return new ClockRateStep(node, 0, words.For());
        words.Expect("rate");
        return new ClockRateStep(node, words.Fraction("rate", 100), words.For());
    }

    /// <summary>Parses either links, or groups of nodes that are separated by <c>|</c>.</summary>
    private List<Link> ReadCut(Words words)
    {
        if (words.Skip("nothing")) return [];
        if (words.Peek.Contains('>', StringComparison.Ordinal)) return words.Links(plan);
        var group = new int[plan.NodeCount];
        int current = 1;
        while (!words.AtEnd && words.Peek != "for")
        {
            if (words.Skip("|")) current++;
            else group[words.Node(plan)] = current;
        }

        if (current == 1) throw words.SyntaxError("a cut needs links, such as n1>n2, or groups with | between them, such as n1 | n2 n3");
        var links = new List<Link>();
        for (int from = 0; from < group.Length; from++)
        {
            for (int to = 0; to < group.Length; to++)
            {
                if (group[from] != group[to]) links.Add(new Link(from, to));
            }
        }

        return links;
    }

    private ReleaseStep ReadRelease(Words words)
    {
        List<Link> links = words.Links(plan);
        MessageKind? kind = ReadKind(words);
        int count = char.IsAsciiDigit(words.Peek.FirstOrDefault()) ? (int)words.Number("count", 1, int.MaxValue) : int.MaxValue;
        bool lastFirst = words.Skip("last");
        if (lastFirst) words.Expect("first");
        return new ReleaseStep(links, kind, count, lastFirst);
    }

    public static FeatureLevel ReadLevel(Words words) =>
        words.Skip($"{FeatureLevel.First}") ? FeatureLevel.First
        : words.Skip($"{FeatureLevel.Second}") ? FeatureLevel.Second
        : words.Skip($"{FeatureLevel.Third}") ? FeatureLevel.Third
        : words.Skip($"{FeatureLevel.Fourth}") ? FeatureLevel.Fourth
        : words.Skip($"{FeatureLevel.Fifth}") ? FeatureLevel.Fifth
        : words.Skip($"{FeatureLevel.Sixth}") ? FeatureLevel.Sixth
        : words.Skip($"{FeatureLevel.Seventh}") ? FeatureLevel.Seventh
        : throw words.SyntaxError($"'{words.Peek}' is not a feature level; the levels are {FeatureLevel.First} to {FeatureLevel.Newest}");

    private static FeatureLevel ReadInstalled(Words words) => ReadLevel(words) is var level && level >= FeatureLevel.OldestServed
        ? level
        : throw words.SyntaxError($"release {level} cannot share a cluster with this one; install {FeatureLevel.OldestServed} or {FeatureLevel.Newest}");

    public static MessageKind? ReadKind(Words words)
    {
        bool isKind = !words.AtEnd && char.IsAsciiLetterUpper(words.Peek[0]);
        return isKind ? words.Kind() : null;
    }

    private static DamageStep ReadCorruptionByRole(int node, Words words)
    {
        RegionRole? role = words.Skip("First") ? null : ReadName<RegionRole>(words);
        int back = words.Skip("back") ? (int)words.Number("number of places", 0, int.MaxValue) : 0;
        words.Expect("with");
        return new DamageStep(node, role, back, ReadName<CorruptionKind>(words));
    }

    public static T ReadName<T>(Words words)
        where T : struct, Enum => Array.Find(Enum.GetNames<T>(), words.Skip) is { } name
        ? Enum.Parse<T>(name)
        : throw words.SyntaxError($"'{words.Peek}' is not one of {string.Join(", ", Enum.GetNames<T>())}");
}
