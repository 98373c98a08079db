using DEngine.Archive;
using DEngine.Core.Archive;
using DEngine.Protocol.Archive;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Archive;
using Microsoft.Extensions.Logging;

namespace DEngine.Server.Tests.Archives;

/// <summary>What a leader may do to an archive whose keys it lacks or cannot learn. Entry N is written on day N.</summary>
public sealed class KeyGuardTests : IDisposable
{
    private static readonly ArchiveHistory History = new(1, 1, 1);

    private readonly DirectoryInfo _work = Directory.CreateTempSubdirectory("dengine-key-guard-");
    private readonly RecordingLog _log = new();
    private readonly KeyFile _ownKey;
    private readonly KeyFile _otherKey;

    public KeyGuardTests() => (_ownKey, _otherKey) = (KeyFile.Add(Path.Combine(_work.FullName, "own")), KeyFile.Add(Path.Combine(_work.FullName, "other")));

    public void Dispose() => _work.Delete(recursive: true);

    [Fact]
    public void Retention_keeps_the_last_backup_that_the_leader_can_decrypt_until_the_leader_has_written_a_new_one()
    {
        string readable = WriteFull(_ownKey, day: 1);
        _ = WriteFull(_otherKey, day: 2);
        Assert.Empty(FindExpired());

        _ = WriteFull(_ownKey, day: 30);
        Assert.Equal([readable], FindExpired());

        IReadOnlyList<string> FindExpired()
        {
            using EncryptedArchive archive = Open(_ownKey);
            var survey = new ArchiveJob.Survey(History.Root, new ArchiveTip(History, At(30)), At(30), TimeSpan.FromDays(7));
            ArchiveWork.Do(archive, survey);
            new KeyGuard(archive, node: 1, _log).Review(survey);
            return survey.Expired?.Names ?? [];
        }
    }

    [Fact]
    public void A_leader_that_may_not_read_the_archive_continues_and_warns_once()
    {
        _ = WriteFull(keys: null, day: 1);
        var denied = new IOException("Access is denied.", new UnauthorizedAccessException());
        using var archive = new EncryptedArchive(new UnreadableArchive(_work.FullName, denied), keys: null, "");
        var guard = new KeyGuard(archive, node: 1, _log);
        guard.Admit(WriteIn(term: 2));
        guard.Admit(WriteIn(term: 3));
        Assert.Contains("Access is denied", Assert.Single(_log.Lines), StringComparison.Ordinal);
    }

    [Fact]
    public void A_leader_without_a_key_does_not_mistake_a_failed_read_for_an_unencrypted_archive()
    {
        _ = WriteFull(_otherKey, day: 1);
        using var archive = new EncryptedArchive(new UnreadableArchive(_work.FullName, new IOException("Stale file handle")), keys: null, "");
        var guard = new KeyGuard(archive, node: 1, _log);
        for (int attempt = 0; attempt < 2; attempt++) Assert.Throws<IOException>(() => guard.Admit(WriteIn(term: 2)));
    }

    private static ArchivePoint At(int day) => new(new LogPosition(1, day), TimeSpan.FromDays(day), day * 86_400_000L, 7);

    private static ArchiveJob.Gap WriteIn(long term) => new(History, At(1)) { Begun = (term, default), IsByLeader = true };

    private EncryptedArchive Open(KeyFile? keys) => new(new DirectoryArchive(_work.FullName), keys, "");

    private string WriteFull(KeyFile? keys, int day)
    {
        string name = ArchiveFile.Full(History, At(day)).Name;
        using EncryptedArchive archive = Open(keys);
        using IArchiveUpload upload = archive.Create(name);
        upload.Write(new byte[1]);
        upload.Complete();
        return name;
    }

    private sealed class RecordingLog : ILogger
    {
        public List<string> Lines { get; } = [];

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Lines.Add(formatter(state, exception));
    }

    /// <summary>Lists, writes and deletes files, and fails to open any.</summary>
    private sealed class UnreadableArchive(string path, IOException failure) : IArchive
    {
        private readonly DirectoryArchive _directory = new(path);

        public string Location => path;

        public IEnumerable<ArchiveItem> List(string prefix) => _directory.List(prefix);

        public Stream Open(string name) => throw failure;

        public IArchiveUpload Create(string name) => _directory.Create(name);

        public void Delete(IReadOnlyList<string> names) => _directory.Delete(names);

        public void Dispose() => _directory.Dispose();
    }
}
