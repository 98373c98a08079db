using System.Diagnostics;
using Amazon.S3;
using DEngine.Archive;
using DEngine.S3;
using DEngine.Storage.Archive;

namespace DEngine.Server.Tests.S3;

/// <summary>A real S3 server behind a link that is slow, breaks, or falls silent.</summary>
[Collection(nameof(S3Server))]
public sealed class S3LinkTests(S3Server server) : IDisposable
{
    private const string Name = "1-1-1/file";

    private static readonly S3Limits ShortTimeoutLimits = new() { InactivityTimeout = TimeSpan.FromSeconds(2) };

    private readonly BadLink _link = new(server.Port);
    private readonly string _prefix = Guid.NewGuid().ToString("N");

    public void Dispose() => _link.Dispose();

    [S3Fact]
    public void A_transfer_over_a_slow_link_may_take_longer_than_the_inactivity_timeout()
    {
        using S3Archive archive = Open(ShortTimeoutLimits);
        byte[] bytes = Files.Random(2 << 20);
        _link.Pause = TimeSpan.FromMilliseconds(25);
        long start = Stopwatch.GetTimestamp();
        archive.Write(Name, bytes);
        Assert.True(Stopwatch.GetElapsedTime(start) > ShortTimeoutLimits.InactivityTimeout);
        Assert.Equal(bytes, archive.Read(Name));
    }

    [S3Fact]
    public async Task A_black_hole_fails_each_call_at_its_first_attempt_and_the_next_call_succeeds()
    {
        using S3Archive archive = Open(ShortTimeoutLimits);
        archive.Write(Name, [1]);
        (_link.BytesPerConnection, _link.FallsSilent) = (0, true);
        Action[] calls = [() => archive.Names(), () => archive.Write(Name, [1]), () => archive.Write(Name, new byte[4 << 20]), () => archive.Delete([Name])];
        foreach (Task call in calls.Select(OnOwnThread).ToArray())
            Assert.Contains("has not responded for 2 s",
                (await Assert.ThrowsAnyAsync<IOException>(() => call.WaitAsync(Waiting.Limit))).Message, StringComparison.Ordinal);
        Assert.InRange(_link.Connections, calls.Length, calls.Length + 1);
        _link.BytesPerConnection = long.MaxValue;
        Assert.Equal([Name], archive.Names());
    }

    [S3Fact]
    public async Task Closing_the_archive_ends_a_call_that_hangs()
    {
        S3Archive archive = Open(new S3Limits { InactivityTimeout = TimeSpan.FromHours(1) });
        (_link.BytesPerConnection, _link.FallsSilent) = (0, true);
        Task call = OnOwnThread(() => archive.Names());
        await Waiting.UntilAsync(() => _link.Connections > 0);
        archive.Dispose();
        await Assert.ThrowsAnyAsync<IOException>(() => call.WaitAsync(Waiting.Limit));
    }

    [S3Fact]
    public void A_download_resumes_where_it_broke_off_or_stalled()
    {
        using S3Archive archive = Open(ShortTimeoutLimits);
        byte[] bytes = Files.Random(1_000_000);
        archive.Write(Name, bytes);
        _link.BytesPerConnection = 100_000;
        Assert.Equal(bytes, archive.Read(Name));
        (_link.BytesPerConnection, _link.FallsSilent) = (700_000, true);
        Assert.Equal(bytes, archive.Read(Name));
    }

    [S3Fact]
    public void A_download_that_cannot_resume_fails_and_does_not_look_like_a_short_file()
    {
        using S3Archive archive = Open();
        archive.Write(Name, Files.Random(1_000_000));
        _link.BytesPerConnection = 100_000;
        using Stream source = archive.Open(Name);
        _link.BytesPerConnection = 0;
        Assert.IsType<S3Failure>(Record.Exception(() => source.CopyTo(Stream.Null)));
        Assert.InRange(_link.Connections, 2, 10);
    }

    [S3Fact]
    public void A_reader_survives_an_outage_in_the_middle_of_a_file()
    {
        using S3Archive place = Open();
        byte[] bytes = Files.Random(1_000_000);
        place.Write(Name, bytes);
        int waits = 0;
        using RetryingArchive archive = new(place, _ => (_link.BytesPerConnection, waits) = (long.MaxValue, waits + 1), CancellationToken.None);
        _link.BytesPerConnection = 100_000;
        using Stream source = archive.Open(Name);
        _link.BytesPerConnection = 0;
        using MemoryStream copy = new();
        source.CopyTo(copy);
        Assert.Equal(bytes, copy.ToArray());
        Assert.Equal(1, waits);
    }

    [S3Fact]
    public void A_download_does_not_resume_in_another_file_of_the_same_name()
    {
        using S3Archive archive = Open(), direct = Files.OpenS3(server.LocationOf(_prefix));
        direct.Write(Name, Files.Random(1_000_000));
        _link.BytesPerConnection = 100_000;
        using Stream source = archive.Open(Name);
        direct.Write(Name, new byte[1_000_000]);
        Assert.Contains("was replaced", Assert.ThrowsAny<IOException>(() => source.CopyTo(Stream.Null)).Message, StringComparison.Ordinal);
    }

    [S3Fact]
    public void A_part_whose_connection_breaks_is_sent_again()
    {
        using S3Archive archive = Open();
        byte[] bytes = Files.Random(2 * S3Limits.PartBytes(1));
        _link.BytesPerConnection = bytes.Length * 3 / 4;
        archive.Write(Name, bytes);
        Assert.True(_link.Connections > 1);
        Assert.True(bytes.AsSpan().SequenceEqual(archive.Read(Name)));
    }

    [S3Fact]
    public async Task An_upload_that_fails_leaves_no_parts_to_pay_for()
    {
        using S3Archive archive = Open();
        using AmazonS3Client client = server.CreateClient();
        using (IArchiveUpload upload = archive.Create(Name))
        {
            upload.Write(new byte[S3Limits.PartBytes(1) + 1_000_000]);
            Assert.Equal(1, await CountUploadsAsync());
            _link.BytesPerConnection = 100_000;
            Assert.ThrowsAny<IOException>(upload.Complete);
        }

        Assert.Equal(0, await CountUploadsAsync());
        Assert.Empty(archive.List(""));

        async Task<int> CountUploadsAsync() =>
            (await client.ListMultipartUploadsAsync(S3Server.Bucket)).MultipartUploads?.Count(upload => upload.Key.Contains(_prefix, StringComparison.Ordinal))
                ?? 0;
    }

    /// <summary>Calls block, and must not starve the pool that serves the link.</summary>
    private static Task OnOwnThread(Action call) => Task.Factory.StartNew(call, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private S3Archive Open(S3Limits? limits = null) => Files.OpenS3(server.LocationOf(_prefix, _link.Port), limits);
}
