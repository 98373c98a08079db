using System.Text.Json;
using System.Text.RegularExpressions;
using DEngine.Configuration;
using DEngine.Server.Tests.Http;
using DEngine.Server.Tests.Processes;
using DEngine.Server.Tests.Store;

namespace DEngine.Server.Tests.CommandLine;

/// <summary>What an operator types to look into an archive and to restore from it.</summary>
public sealed class ArchiveCommandTests : IAsyncLifetime, IDisposable
{
    private readonly string _work = Directory.CreateTempSubdirectory("dengine-archive-").FullName;
    private readonly ServedNode _node;

    public ArchiveCommandTests() => _node = new ServedNode { Configure = options => options.Backup = new BackupOptions { To = Archive, IntervalSecs = 1 } };

    private string Archive => PathOf("archive");

    public async Task InitializeAsync()
    {
        Directory.CreateDirectory(Archive);
        await _node.InitializeAsync();
        await UntilArchivedAsync(1);
    }

    public async Task DisposeAsync()
    {
        await _node.DisposeAsync();
        Directory.Delete(_work, recursive: true);
    }

    public void Dispose() => _node.Dispose();

    [Fact]
    public async Task The_command_that_a_restore_prints_gives_the_other_nodes_the_same_point_although_the_archive_has_grown()
    {
        long kept = await UntilArchivedAsync(await _node.Put("a", "kept"));
        Session first = await Session.RunWith(
            ["snapshot", "restore", "--from", Archive, "--data-dir", PathOf("db/1"), "--bump-revision", "1000"], endpoints: null, isScreen: true);
        Assert.Equal(0, first.ExitCode);
        Assert.Matches(@"(?s)^replaying the archive\n.*\[#{50}\]\nwriting the data directory\n.*\[#{50}\]\n$", first.Error.ReplaceLineEndings("\n"));
        Assert.Matches(@"^restored revision \d+ of lineage [0-9a-f]{8}, the state as of \d{4}-\S+Z, to .*: 1 keys", first.Out);
        Assert.Empty(Directory.GetDirectories(PathOf("db/1")));
        await UntilArchivedAsync(await _node.Put("a", "later"));

        string[] printed = first.Out.Trim().Split('\n')[^1].Trim().Split(' ');
        Session second = await Session.Run([.. printed[1..^1].Select(static word => word.Trim('\'')), PathOf("db/2")]);
        Assert.Equal((0, ""), (second.ExitCode, second.Error));
        Assert.Equal(BackupIn("db/1"), BackupIn("db/2"));

        await using EmbeddedEngine restored = await EmbeddedEngine.StartInDirectoryAsync(PathOf("db"));
        Assert.Equal("kept", (await restored.Client.GetAsync("a"))?.ValueText);
        Assert.True(await restored.Client.PutAsync("b", "new") > kept + 1000);

        byte[] BackupIn(string directory) => File.ReadAllBytes(Directory.GetFiles(PathOf(directory), "*.snap").Single());
    }

    [Fact]
    public async Task Save_writes_a_point_as_a_backup_and_leaves_no_other_files()
    {
        long revision = await _node.Put("a", "1");
        await UntilArchivedAsync(await _node.Put("b", "2"));
        Session saved = await Session.Run("snapshot", "save", PathOf("point.snap"), "--from", Archive, "--revision", $"{revision}");
        Assert.Equal((0, ""), (saved.ExitCode, saved.Error));
        JsonElement content = JsonElement.Parse((await Session.Run("snapshot", "inspect", PathOf("point.snap"), "--json")).Out);
        Assert.Equal((revision, 1), (content.GetProperty("index").GetInt64(), content.GetProperty("keys").GetInt32()));

        Session rejected = await Session.Run("snapshot", "save", PathOf("old.snap"), "--from", Archive, "--at", "1d");
        Assert.Equal(1, rejected.ExitCode);
        Assert.Contains("The nearest restore point", rejected.Error, StringComparison.Ordinal);
        Assert.Equal(["archive", "point.snap"], Directory.GetFileSystemEntries(_work).Select(Path.GetFileName).Order());
    }

    [Fact]
    public async Task A_corrupt_or_missing_file_is_named_by_verify_list_and_restore_and_nothing_is_restored()
    {
        await UntilArchivedAsync(await _node.Put("a", "1"));
        long last = await UntilArchivedAsync(await _node.Put("b", "2"));
        Session sound = await Session.Run("backup", "verify", "--from", Archive, "--scratch-dir", _work);
        Assert.Equal((0, ""), (sound.ExitCode, sound.Error));
        Assert.Matches(@"read 1 full backup and replayed \d+ entries: the archive is intact", sound.Out);
        Assert.Contains($"the archive ends with revision {last},", sound.Out, StringComparison.Ordinal);
        Assert.Matches(@"^lineage [0-9a-f]{8}\s+revisions +from +to +backups +size\s+\d+ to +\d+  \S+Z  \S+Z +1 +\S+ (Ki)?B\s+$",
            (await Session.Run("backup", "list", "--from", Archive)).Out);

        string run = Directory.GetFiles(Archive, "*.log", SearchOption.AllDirectories).Min(StringComparer.Ordinal)!;
        await File.AppendAllTextAsync(run, "x");
        Session verified = await Session.Run("backup", "verify", "--from", Archive, "--scratch-dir", _work);
        Session restored = await Session.Run("snapshot", "restore", "--from", Archive, "--revision", $"{last}", "--data-dir", PathOf("new"));
        Assert.Equal((1, 1), (verified.ExitCode, restored.ExitCode));
        Assert.All([verified.Out, restored.Error], text => Assert.Contains(Path.GetFileName(run), text, StringComparison.Ordinal));
        Assert.Equal([Archive], Directory.GetFileSystemEntries(_work));

        File.Delete(run);
        Assert.Contains($"MISSING: the file {Path.GetFileName(run)[..12]}-*.log",
            (await Session.Run("backup", "list", "--from", Archive)).Out, StringComparison.Ordinal);
        File.Delete(Directory.GetFiles(Archive, "*.snap", SearchOption.AllDirectories).Single());
        JsonElement listed = JsonElement.Parse((await Session.Run("backup", "list", "--from", Archive, "--json")).Out);
        Assert.Equal((0, "no_full_backup"), (listed.GetProperty("spans").GetArrayLength(), listed.GetProperty("holes")[0].GetProperty("kind").GetString()));
    }

    [Fact]
    public async Task The_log_names_users_keeps_each_change_on_its_line_and_holds_no_secret()
    {
        string[] setUp =
        [
            "user add root:secret", "user add ada:secret", "role add jobs",
            "role grant-permission jobs readwrite jobs/ --prefix", "user grant-role ada jobs", "auth enable",
        ];
        foreach (string command in setUp) Assert.Equal(0, (await AskAsync(command.Split(' '))).ExitCode);
        Assert.NotEqual(0, (await AskAsync("put", "other", "secret", "--user", "ada:secret")).ExitCode);
        Assert.Equal(0, (await AskAsync("put", "jobs/\e[2J\n", "secret", "--user", "ada:secret")).ExitCode);
        Assert.Equal(0, (await AskAsync("delete", "jobs/", "--prefix", "--user", "root:secret")).ExitCode);
        Session log = null!;
        await Waiting.UntilAsync(
            async () => (log = await Session.Run("backup", "log", "--from", Archive)).Out.Contains("\tdelete\t", StringComparison.Ordinal), () => $"{log}");

        string[] lines = [.. log.Out.Split(Environment.NewLine)[..^1].Select(static line => Regex.Replace(line, @"^\S+Z\t\d+\t", ""))];
        Assert.Contains("-\taccess\tgrants readwrite on prefix jobs/ to the role jobs", lines);
        Assert.Equal(["-\taccess\tenables authentication", "ada\tput\t$'jobs/\\x1b[2J\\n'", "root\tdelete\t$'jobs/\\x1b[2J\\n'"], lines[^3..]);
        Session json = await Session.Run("backup", "log", "--from", Archive, "--prefix", "jobs/", "--until", "2999-01-01T00:00:00Z", "--json");
        JsonElement[] changes = [.. json.Out.Trim().Split('\n').Select(static line => JsonElement.Parse(line))];
        Assert.Equal(["ada put jobs/\e[2J\n", "root delete jobs/\e[2J\n"],
            changes.Select(static one => $"{one.GetProperty("user")} {one.GetProperty("kind")} {one.GetProperty("key")}"));
        Assert.DoesNotContain("secret", log.Out + json.Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Backup_now_waits_for_a_full_backup_and_prints_its_point_or_fails_with_the_cause()
    {
        long revision = await _node.Put("a", "1");
        Session taken = await AskAsync("backup", "now");
        Assert.Equal(0, taken.ExitCode);
        Assert.Matches($"--revision {revision} --lineage [0-9a-f]{{8}}", taken.Out);
        Assert.Single(Directory.GetFiles(Archive, $"{revision:D12}-*.snap", SearchOption.AllDirectories));

        Directory.Move(Archive, PathOf("away"));
        Session failed = await AskAsync("backup", "now");
        Assert.Equal(1, failed.ExitCode);
        Assert.Matches("The archive directory .* does not exist", failed.Error);
    }

    [Fact]
    public async Task A_node_whose_archive_is_unavailable_shows_its_age_and_stays_alive_and_ready()
    {
        long revision = await UntilArchivedAsync(await _node.Put("a", "1"));
        await Waiting.UntilAsync(
            async () => (await AskAsync("cluster")).Out.Contains($"the archive reaches revision {revision}, and is 0 s behind", StringComparison.Ordinal));
        Directory.Move(Archive, PathOf("away"));
        await File.WriteAllTextAsync(Archive, "");
        await _node.Put("a", "2");
        await Waiting.UntilAsync(async () => (await _node.Get("/healthz")).Field("backup_age_seconds").GetInt64() > 1);
        Assert.Equal((200, 200), ((await _node.Get("/healthz")).Code, (await _node.Get("/readyz")).Code));
        Assert.Matches($@"the archive reaches revision {revision}, and is [1-9]\d* s behind", (await AskAsync("cluster")).Out);
    }

    [Fact]
    [Trait("Size", "Long")]
    public async Task A_signal_leaves_no_temporary_files_even_if_the_archive_hangs_and_after_a_kill_the_next_restore_removes_them()
    {
        // Opening a pipe that has no writer never ends.
        string full = Path.GetRelativePath(Archive, Directory.GetFiles(Archive, "*.snap", SearchOption.AllDirectories).Single());
        string hanging = PathOf("hanging"), place = Directory.CreateDirectory(PathOf("place")).FullName;
        Directory.CreateDirectory(Path.GetDirectoryName(Path.Combine(hanging, full))!);
        using (RealNode pipe = RealNode.Run("mkfifo", Path.Combine(hanging, full))) Assert.Equal(0, await pipe.WaitForExitAsync());

        string[] restore = ["snapshot", "restore", "--data-dir", Path.Combine(place, "1")];
        foreach (string[] command in (string[][])[["backup", "verify", "--scratch-dir", place], ["snapshot", "save", Path.Combine(place, "file")], restore])
        {
            using RealNode interrupted = await StartAsync(command);
            await interrupted.SignalAsync("TERM");
            Assert.Equal(3, await interrupted.WaitForExitAsync());
            Assert.Empty(Directory.GetFileSystemEntries(place));
        }

        using (RealNode killed = await StartAsync(restore)) await killed.KillAsync();
        Assert.Equal(0, (await Session.Run([.. restore, "--from", Archive])).ExitCode);
        Assert.Empty(Directory.GetDirectories(Path.Combine(place, "1")));

        async Task<RealNode> StartAsync(string[] command)
        {
            var program = RealNode.Run([RealNode.Executable, .. command, "--from", hanging]);
            await Waiting.UntilAsync(() => Directory.GetDirectories(place, "dengine-replay-*", SearchOption.AllDirectories).Length > 0, () => program.Output);
            return program;
        }
    }

    [Fact]
    public async Task A_usage_error_explains_what_to_type_and_creates_no_files()
    {
        (string Command, int ExitCode, string Advice)[] mistakes =
        [
            ("snapshot restore --data-dir NEW", 2, "FILE or --from ARCHIVE"),
            ("snapshot restore file --from ARCHIVE --data-dir NEW", 2, "either a backup FILE or --from ARCHIVE"),
            ("snapshot restore file --at 10m --data-dir NEW", 2, "add --from ARCHIVE"),
            ("snapshot restore --from ARCHIVE --at 10m --revision 3 --data-dir NEW", 2, "not both"),
            ("snapshot restore --from ARCHIVE --revision 999 --data-dir NEW", 1, "The nearest restore point"),
            ("snapshot save NEW --from ARCHIVE --data-dir db/1", 2, "not both"),
            ("backup list", 2, "--from"),
            ("backup list --from NEW", 2, $"The archive directory {PathOf("new")} does not exist"),
            ("backup verify --from NEW", 2, $"The archive directory {PathOf("new")} does not exist"),
            ("backup verify --from ARCHIVE --lineage 0", 1, "no such lineage"),
            ("backup verify --from ARCHIVE --lineage 0", 1, "no such lineage"),
            ("snapshot save NEW --from ARCHIVE --lineage 0", 1, "no such lineage"),
            ("snapshot restore file --archive-key k --data-dir NEW", 2, "--archive-key applies only to an archive"),
            ("backup verify --from ARCHIVE --scratch-dir NEW", 2, "for temporary files does not exist"),
            ("backup log --from ARCHIVE --since 1m --until 2m", 2, "later than --until"),
        ];
        foreach ((string command, int exitCode, string advice) in mistakes)
        {
            Session rejected = await Session.Run([.. command.Split(' ').Select(word => word == "ARCHIVE" ? Archive : word == "NEW" ? PathOf("new") : word)]);
            Assert.Equal((command, exitCode), (command, rejected.ExitCode));
            Assert.Contains(advice, rejected.Error, StringComparison.Ordinal);
            Assert.False(Path.Exists(PathOf("new")), command);
        }
    }

    private string PathOf(string name) => Path.Combine(_work, name);

    private Task<Session> AskAsync(params string[] arguments) => Session.RunWith(arguments, $"127.0.0.1:{_node.Port}");

    private async Task<long> UntilArchivedAsync(long revision)
    {
        using var archive = new BackupArchive(Archive);
        await Waiting.UntilAsync(async () => (await archive.ListAsync()).Any(span => span.LastRevision >= revision));
        return revision;
    }
}
