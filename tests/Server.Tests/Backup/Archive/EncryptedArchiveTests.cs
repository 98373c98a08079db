using System.Globalization;
using DEngine.Archive;
using DEngine.Configuration;
using DEngine.Server.Tests.CommandLine;

namespace DEngine.Server.Tests.Archives;

/// <summary>What an operator does to encrypt an archive, and to read it.</summary>
public sealed class EncryptedArchiveTests : IAsyncLifetime
{
    private const string Secret = "a value that only the key shows";

    private readonly string _work = Directory.CreateTempSubdirectory("dengine-encrypted-").FullName;
    private readonly string _address = $"127.0.0.1:{FreePorts.Take(1)[0]}";
    private EmbeddedEngine? _engine;

    private string Archive => PathOf("archive");

    private string Keys => PathOf("archive.key");

    private string[] ArchivedFiles => [.. Directory.GetFiles(Archive, "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal)];

    public async Task InitializeAsync()
    {
        Directory.CreateDirectory(Archive);
        Assert.Equal(0, (await Session.Run("backup", "key", Keys)).ExitCode);
    }

    public async Task DisposeAsync()
    {
        await StopAsync();
        Directory.Delete(_work, recursive: true);
    }

    [Fact]
    public async Task Every_command_reads_the_archive_with_its_key_and_names_a_key_that_is_missing_or_wrong()
    {
        await StartAsync(Keys);
        long revision = await PutAsync(Secret);
        await PutAsync("later");
        Assert.DoesNotContain(ArchivedFiles, static file => File.ReadAllText(file).Contains(Secret, StringComparison.Ordinal));
        ArchiveKey key = KeyFile.Read(Keys).Newest;
        BackupArchive.AddKey(PathOf("other.key"));
        string[][] commands =
        [
            ["backup", "verify"], ["backup", "log"], ["snapshot", "save", PathOf("saved")], ["snapshot", "restore", "--data-dir", PathOf("new/1")],
            ["revert", "--all", "--revision", $"{revision}", "--yes"],
        ];
        foreach (string[] command in commands)
        {
            foreach (string[] wrong in (string[][])[[], ["--archive-key", PathOf("other.key")]])
            {
                Session rejected = await RunAsync([.. command, .. wrong]);
                Assert.NotEqual(0, rejected.ExitCode);
                Assert.Contains($"is encrypted with the key {key.Id}", command[1] == "verify" ? rejected.Out : rejected.Error, StringComparison.Ordinal);
            }

            Session pasted = await RunAsync([.. command, "--archive-key", key.ToLine()]);
            Assert.Contains("instead of the path of a key file", pasted.Error, StringComparison.Ordinal);
            Assert.DoesNotContain(key.ToLine()[^32..], $"{pasted}", StringComparison.Ordinal);
            Session done = await RunAsync([.. command, "--archive-key", Keys]);
            Assert.True(done.ExitCode == 0, $"{done}");
            Assert.DoesNotContain("not encrypted", done.Error, StringComparison.Ordinal);
            if (command[1] == "restore") Assert.Contains(" --archive-key ", done.Out, StringComparison.Ordinal);
        }

        Assert.Equal(Secret, (await _engine!.Client.GetAsync("key"))?.ValueText);
        Assert.Equal(0, (await RunAsync("backup", "list")).ExitCode);
    }

    [Fact]
    public async Task After_a_lost_key_list_and_verify_show_what_the_new_key_cannot_restore()
    {
        await StartAsync(Keys);
        long old = await PutAsync(Secret);
        await StopAsync();
        string lost = KeyFile.Read(Keys).Newest.Id, keys = PathOf("new.key");
        BackupArchive.AddKey(keys);
        await StartAsync(keys);
        await Waiting.UntilAsync(() => _engine!.Metrics.BackupRevision > old);
        await StopAsync();

        long newFull = ArchivedFiles.Where(static file => file.EndsWith(".snap", StringComparison.Ordinal))
            .Max(static file => long.Parse(Path.GetFileName(file).Split('-')[0], CultureInfo.InvariantCulture));
        Assert.Matches(
            $@" to +{newFull - 1}  CANNOT BE RESTORED WITH THIS KEY FILE\. The key {lost} ", (await RunAsync("backup", "list", "--archive-key", keys)).Out);
        Assert.DoesNotContain("CANNOT", (await RunAsync("backup", "list")).Out, StringComparison.Ordinal);
        Session verified = await RunAsync("backup", "verify", "--archive-key", keys);
        Assert.Equal(1, verified.ExitCode);
        Assert.Contains("read 1 full backup", verified.Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_private_key_of_a_certificate_is_not_taken_for_the_archive_key()
    {
        await StartAsync(Keys);
        await PutAsync(Secret);
        Assert.Equal(0, (await Session.Run("certs", "init", PathOf("certs"), "localhost")).ExitCode);
        string[] save = ["snapshot", "save", PathOf("saved"), "--force", "--cert", PathOf("certs/client.pem")], tls = ["--key", PathOf("certs/client-key.pem")];
        Assert.Contains("no key file was specified", (await RunAsync([.. save, .. tls])).Error, StringComparison.Ordinal);
        Assert.Equal(0, (await RunAsync([.. save, .. tls, "--archive-key", Keys])).ExitCode);
    }

    [Fact]
    public async Task Points_from_before_the_first_key_and_the_second_stay_restorable_and_only_the_unencrypted_one_needs_an_option()
    {
        List<long> revisions = [];
        for (int keys = 0; keys <= 2; keys++)
        {
            if (keys == 2) Assert.Contains("now has 2 keys", (await Session.Run("backup", "key", Keys)).Out, StringComparison.Ordinal);
            await StartAsync(keys == 0 ? null : Keys);
            await Waiting.UntilAsync(() => _engine!.Metrics.BackupRevision > revisions.LastOrDefault() || keys != 1);
            revisions.Add(await PutAsync($"with {keys} keys"));
            await StopAsync();
        }

        foreach ((int keys, long revision) in revisions.Index())
        {
            string[] restore = ["snapshot", "restore", "--archive-key", Keys, "--revision", $"{revision}", "--data-dir", PathOf($"new{keys}/1")];
            Session restored = await RunAsync(restore);
            if (keys == 0)
            {
                Assert.Contains("is not encrypted", restored.Error, StringComparison.Ordinal);
                restored = await RunAsync([.. restore, "--allow-unencrypted"]);
                Assert.Contains(" --allow-unencrypted", restored.Out, StringComparison.Ordinal);
            }

            Assert.True(restored.ExitCode == 0, $"{restored}");
            await using EmbeddedEngine engine = await EmbeddedEngine.StartInDirectoryAsync(PathOf($"new{keys}"));
            Assert.Equal($"with {keys} keys", (await engine.Client.GetAsync("key"))?.ValueText);
        }

        Assert.Contains("The files are not encrypted", (await RunAsync("backup", "list", "--archive-key", Keys)).Out, StringComparison.Ordinal);
        Assert.Equal(1, (await RunAsync("backup", "verify", "--archive-key", Keys)).ExitCode);
        Assert.Equal(0, (await RunAsync("backup", "verify", "--archive-key", Keys, "--allow-unencrypted")).ExitCode);
        await File.WriteAllLinesAsync(PathOf("old.key"), [KeyFile.Read(Keys).Keys[0].ToLine()]);
        using BackupArchive archive = new(Archive) { EncryptionKeyPath = PathOf("old.key") };
        IOException rejection = await Assert.ThrowsAnyAsync<IOException>(() => archive.SaveAsync(Stream.Null));
        Assert.Contains(KeyFile.Read(Keys).Newest.Id, rejection.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_unencrypted_file_in_place_of_an_encrypted_one_is_not_restored_and_the_next_leader_writes_a_full_backup()
    {
        await StartAsync(Keys);
        await PutAsync("first");
        await PutAsync("second");
        await StopAsync();
        using BackupArchive archive = new(Archive) { EncryptionKeyPath = Keys };
        string file = ArchivedFiles[^1];
        using MemoryStream content = new();
        await using (Stream decrypted = archive.Files.Open(Path.GetRelativePath(Archive, file).Replace('\\', '/'))) await decrypted.CopyToAsync(content);
        await File.WriteAllBytesAsync(file, content.ToArray());
        InvalidDataException rejection = await Assert.ThrowsAsync<InvalidDataException>(() => archive.SaveAsync(Stream.Null));
        Assert.Contains("is not encrypted", rejection.Message, StringComparison.Ordinal);

        await StartAsync(Keys);
        await Waiting.UntilAsync(async () => (await archive.ListAsync()).Sum(static span => span.FullBackups) == 2);
        long revision = await PutAsync("third");
        Assert.Equal(revision, (await archive.SaveAsync(Stream.Null)).Revision);
    }

    [Fact]
    public async Task A_changed_byte_in_any_file_is_reported_and_no_state_is_restored_from_it()
    {
        await StartAsync(Keys);
        await PutAsync("first");
        await PutAsync("second");
        await StopAsync();
        using BackupArchive archive = new(Archive) { EncryptionKeyPath = Keys };
        foreach (string file in ArchivedFiles)
        {
            byte[] sound = await File.ReadAllBytesAsync(file);
            foreach (int at in (int[])[0, sound.Length - 1])
            {
                await File.WriteAllBytesAsync(file, [.. sound[..at], (byte)~sound[at], .. sound[(at + 1)..]]);
                Assert.Contains(
                    (await archive.VerifyAsync()).Findings,
                    finding => finding.IsFailure && finding.Message.Contains(Path.GetFileName(file), StringComparison.Ordinal));
                if (file == ArchivedFiles[^1]) await Assert.ThrowsAsync<InvalidDataException>(() => archive.SaveAsync(Stream.Null));
            }

            await File.WriteAllBytesAsync(file, sound);
        }
    }

    [Fact]
    public async Task A_node_does_not_start_without_its_key_file_and_does_not_echo_a_key_pasted_into_the_setting()
    {
        string line = KeyFile.Read(Keys).Newest.ToLine();
        Assert.Matches("The key file .* does not exist", (await Assert.ThrowsAsync<ConfigurationException>(() => StartAsync(PathOf("none")))).Message);
        Assert.DoesNotContain(line[^32..], (await Assert.ThrowsAsync<ConfigurationException>(() => StartAsync(line))).Message, StringComparison.Ordinal);
    }

    private string PathOf(string name) => Path.Combine(_work, name);

    private Task<Session> RunAsync(params string[] command) => Session.RunWith([.. command, "--from", Archive], _address);

    private async Task StartAsync(string? keys)
    {
        DEngineOptions options = new()
        {
            Cluster = { NodeId = 1, ListenAddress = _address, InitialCluster = [new ClusterMember { Id = 1, Address = _address }], DbRootDir = PathOf("db") },
            Backup = { To = Archive, IntervalSecs = 1, EncryptionKeyPath = keys },
        };
        _engine = await EmbeddedEngine.StartAsync(options);
        await _engine.WaitReadyAsync().WaitAsync(Waiting.Limit);
    }

    private async Task StopAsync()
    {
        if (_engine is not null) await _engine.DisposeAsync();
        _engine = null;
    }

    /// <returns>The write's revision, once it is in the archive.</returns>
    private async Task<long> PutAsync(string value)
    {
        long revision = await _engine!.Client.PutAsync("key", value);
        using BackupArchive archive = new(Archive);
        await Waiting.UntilAsync(async () => (await archive.ListAsync()).Any(span => span.LastRevision >= revision));
        return revision;
    }
}
