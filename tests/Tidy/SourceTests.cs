using System.Text.RegularExpressions;
using DEngine.Tidy.Source;

namespace DEngine.Tidy;

/// <summary>Source code rules that no analyzer checks. Each exemption is listed by name, with its reason.</summary>
public sealed partial class SourceTests
{
    [Fact]
    public void Log_event_IDs_are_unique_within_a_file()
    {
        Findings.MustBeExcepted(
            from file in Repository.Sources
            from numbered in EventNumber().Matches(file.Content).GroupBy(match => match.Groups[1].Value)
            where numbered.Count() > 1
            select new Finding(file.Path, $"event ID {numbered.Key} is used {numbered.Count()} times"),
            "A filter on an event ID must match only one event.");
    }

    [Fact]
    public void Only_the_named_rules_codecs_and_the_upgrade_compare_feature_levels()
    {
        Findings.MustBeExcepted(
            from file in Repository.Sources
            where file.Path.Split('/')[0] is "core" or "storage" or "transport" && LevelComparison().IsMatch(file.Only(Part.Code))
            select new Finding(file.Path, "compares a feature level with a numbered one"),
            "A comparison says neither what differs nor whether it can be deleted. Give the rule a name and a reason in EntryRules.",
            new Excepted("core/Protocol/Log/EntryRules.cs", "the rules for entries"),
            new Excepted("transport/Sql/Sqlite/Rules/RuleSet.cs", "the rules for SQL"),
            new Excepted("core/Consensus/Members/MembershipFormat.cs", "a codec"),
            new Excepted("core/Machines/Control/MachineStep.cs", "a codec"),
            new Excepted("core/Protocol/Wire/Bodies/EntryHeader.cs", "a codec"),
            new Excepted("core/Protocol/Wire/Handshake/HandshakePolicy.cs", "recognizes the previous release"),
            new Excepted("core/Consensus/Raft/RaftOptions.cs", "checks the range of an option"));
    }

    [Fact]
    public void No_line_is_longer_than_160_columns()
    {
        Findings.MustBeExcepted(
            from file in Repository.EditableSources
            from line in file.Content.Split('\n').Index()
            where line.Item.Length > 160
            select new Finding(file.Path, $"line {line.Index + 1} has {line.Item.Length} columns"),
            "Wrap long lines.");
    }

    [Fact]
    public void No_internal_type_shares_its_name_with_another_type()
    {
        Findings.MustBeExcepted(
            from file in Repository.Sources
            where !file.IsTest && !file.Path.StartsWith("examples/", StringComparison.Ordinal)
            let code = file.Only(Part.Code)
            from space in Namespace().Matches(code)
            from type in TopLevelType().Matches(code)
            let fullName = $"{space.Groups[1].Value}.{type.Groups["name"].Value}"
            group (FullName: fullName, IsInternal: type.Groups["internal"].Success) by type.Groups["name"].Value into named
            where named.Any(type => type.IsInternal) && named.DistinctBy(type => type.FullName).Count() > 1
            select new Finding(named.Key, string.Join(", ", named.Select(type => type.FullName).Distinct())),
            "A search for a type's name should find one type.");
    }

    [Fact]
    public void No_test_is_disabled()
    {
        Findings.MustBeExcepted(Matches(SkippedTest(), Part.Code), "Do not disable a test. If it cannot run, it must report that at run time.",
            new Excepted("core/Machines/Control/MachineStep.cs", "the numeric value of a step kind"));
    }

    [Fact]
    public void The_repository_contains_no_machine_specific_paths()
    {
        Findings.MustBeExcepted(
            from path in new[] { "*.cs", "*.md", "*.toml", "*.sh", "*.csproj", "*.props", "*.json", "Makefile", "run" }.SelectMany(Repository.Files)
            from match in MachinePath().Matches(Repository.Read(path))
            select new Finding(path, match.Value),
            "The repository must work wherever it is cloned.",
            new Excepted("examples/deployment/README.md", "where the templates install the server"),
            new Excepted("docs/operating/runbook.md", "where the templates install the server"));
    }

    [Fact]
    public void Storage_touches_real_files_in_RealDisk_and_nowhere_else()
    {
        Findings.MustBeExcepted(
            from file in Repository.Sources
            where file.Path.StartsWith("storage/", StringComparison.Ordinal)
            from match in RealFiles().Matches(file.Only(Part.Code))
            group match by file.Path into found
            select new Finding(found.Key, found.First().Value),
            "Storage must access files through IDisk, so that the simulator can replace the disk.",
            new Excepted("storage/Disk/RealDisk.cs", "the production disk"),
            new Excepted("storage/Testing/TestFolder.cs", "the directories of an application's durable state machine, which does not use IDisk"),
            new Excepted("storage/Disk/RealDiskFile.cs", "a file of RealDisk"),
            new Excepted("storage/Disk/ReadOnlyDisk.cs", "read-only access to a real directory"),
            new Excepted("storage/Disk/DirectoryLock.cs", "the data directory's lock"),
            new Excepted("storage/Disk/PrivateFiles.cs", "the permissions of new files and directories"),
            new Excepted("storage/Disk/FileOwner.cs", "the owner of a file, which .NET can neither read nor set"),
            new Excepted("storage/Disk/HardLink.cs", "hard links, which .NET cannot create"),
            new Excepted("storage/Disk/UnixLock.cs", "the operating system's file lock, which .NET does not always take"),
            new Excepted("storage/Disk/DurableFile.cs", "the sync of a file"),
            new Excepted("storage/Disk/WindowsVolume.cs", "the free space of a directory, which .NET reports only by drive letter"),
            new Excepted("storage/Disk/LinuxVolume.cs", "the free space of a volume, which .NET miscounts on some file systems"),
            new Excepted("storage/Disk/UnixSync.cs", "the sync of a directory, which .NET does not offer"));
    }

    [Fact]
    public void No_file_is_synced_by_a_call_that_hides_a_failure()
    {
        Findings.MustBeExcepted(
            from file in Repository.Sources
            where FrameworkSync().IsMatch(file.Only(Part.Code))
            select new Finding(file.Path, "syncs by FlushToDisk or Flush(true)"),
            "Outside Windows these return normally when the device fails: call DurableFile.Sync.",
            new Excepted("storage/Disk/DurableFile.cs", "on Windows only"),
            new Excepted("tests/Storage.Tests/Durable/FileTally.cs", "uses only what an application can, and its files are thrown away"),
            new Excepted("bench/Etcd/Measuring/MachineLimit.cs", "times the device with a file that is thrown away"));
    }

    [Theory]
    [InlineData("Node", "PeerHandler Pump Snapshots")]
    [InlineData("RaftNode", "Abandoned Election Filling Following Forming Identity Leading Membership Persistence Recovery Snapshots Timers Witness")]
    public void Node_and_RaftNode_get_no_new_partial_files(string type, string parts)
    {
        string[] known = [$"{type}.cs", .. parts.Split(' ').Select(part => $"{type}.{part}.cs")];
        Findings.MustBeExcepted(
            from file in Repository.Sources
            where Regex.IsMatch(file.Only(Part.Code), $@"\bpartial class {type}\b") && !known.Contains(Path.GetFileName(file.Path))
            select new Finding(file.Path, $"is a new part of {type}"),
            "Put a new responsibility in a separate type with its own fields.");
    }

    [Fact]
    public void The_table_of_rules_names_only_methods_that_exist()
    {
        ILookup<string, string> code = Repository.Sources.Where(file => file.Path.StartsWith("core/Consensus/", StringComparison.Ordinal))
            .ToLookup(file => Path.GetFileName(file.Path).Split('.')[0], file => file.Only(Part.Code));
        string[] methods = [.. RuleRow().Matches(Repository.Read("core/Consensus/Raft/RaftNode.cs")).SelectMany(row => row.Groups[1].Value.Split(", "))];
        Assert.NotEmpty(methods);
        foreach (string[] name in methods.Select(method => method.Split('.')))
            Assert.Contains($" {name[^1]}(", string.Concat(code[name.Length == 2 ? name[0] : "RaftNode"]), StringComparison.Ordinal);
    }

    private static IEnumerable<Finding> Matches(Regex pattern, Part part) =>
        from file in Repository.Sources
        from match in pattern.Matches(file.Only(part))
        select new Finding(file.Path, $"line {file.LineOf(match.Index)}: {match.Value.Trim()}");

    [GeneratedRegex(@"(?<!=)[<>]=? \(?FeatureLevel\.(First|Second|[A-Z]\w*(rd|th))\b")]
    private static partial Regex LevelComparison();

    [GeneratedRegex(@"^///   .*  ([A-Z][\w.]+(?:, [\w.]+)*)$", RegexOptions.Multiline)]
    private static partial Regex RuleRow();

    [GeneratedRegex(@"^(?:public|(?<internal>internal)) (?:[a-z]+ )*?(?:class|struct|enum|interface|record) (?<name>[A-Z]\w*)", RegexOptions.Multiline)]
    private static partial Regex TopLevelType();

    [GeneratedRegex(@"^namespace ([\w.]+)", RegexOptions.Multiline)]
    private static partial Regex Namespace();

    [GeneratedRegex(@"\[LoggerMessage\((\d+),")]
    private static partial Regex EventNumber();

    [GeneratedRegex(@"\b[Ff]lushToDisk\b|\.Flush\(true\)")]
    private static partial Regex FrameworkSync();

    [GeneratedRegex(@"\bSkip\s*=(?![=>])")]
    private static partial Regex SkippedTest();

    [GeneratedRegex(@"(?<![\w./~$})-])/(home|Users|root|work|mnt|opt|private)/\w+|\b[C-Z]:\\\w+")]
    private static partial Regex MachinePath();

    [GeneratedRegex(@"(?<!\.)\b(File|Directory|FileStream|RandomAccess|FileInfo|DirectoryInfo|DriveInfo)\.|\bLibraryImport\b")]
    private static partial Regex RealFiles();
}
