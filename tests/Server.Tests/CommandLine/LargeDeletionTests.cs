using System.Net;
using System.Text;
using DEngine.Server.CommandLine;
using DEngine.Server.Tests.Http;
using DEngine.Server.Tests.Store;

namespace DEngine.Server.Tests.CommandLine;

/// <summary>With a memory budget of 16 MiB, history can hold a deletion of about 4.5 MB of keys, and the store can hold more.</summary>
public sealed class LargeDeletionTests : IAsyncLifetime, IDisposable
{
    private const int TooMany = 6000;

    private readonly ServedNode _node = new() { Configure = options => options.Memory.MaxBytes = 16 << 20 };

    public Task InitializeAsync() => _node.InitializeAsync();

    public Task DisposeAsync() => _node.DisposeAsync();

    public void Dispose() => _node.Dispose();

    [Fact]
    public async Task A_deletion_that_exceeds_the_share_of_history_needs_no_confirmation_and_can_be_reverted()
    {
        long before = await FillAsync(keys: 950);
        Assert.Equal(0, (await RunAsync(typed: null, "delete", "k/", "--prefix")).ExitCode);

        // By the end of this lease, the deletion is old enough to be compacted.
        await _node.Send("/put", "{'key':'brief','value':'v','ttl_secs':3}");
        await Waiting.UntilAsync(async () => (await _node.Get("/get?key=brief")).Status == HttpStatusCode.NotFound);
        Assert.Equal(0, (await RunAsync(typed: null, "revert", "--prefix", "k/", "--revision", $"{before}", "--yes", "--settle", "0")).ExitCode);
        Assert.Equal(950, await CountAsync());
    }

    [Fact]
    public async Task The_command_line_asks_before_a_deletion_that_cannot_be_reverted_and_the_api_does_not()
    {
        await FillAsync(TooMany);
        string[] delete = ["delete", "k/", "--prefix", "--in-pieces"];

        (int exitCode, string error) = await RunAsync(typed: null, delete);
        Assert.Equal(2, exitCode);
        Assert.Matches("cannot be undone.*Nothing was deleted.*--yes", error);
        Assert.Equal(1, (await RunAsync("no\n", delete)).ExitCode);
        Assert.Equal(TooMany, await CountAsync());

        Assert.Equal(HttpStatusCode.OK, (await _node.Send("/delete", "{'prefix':'k/','limit':10}")).Status);
        Assert.Equal(TooMany - 10, await CountAsync());
    }

    [Theory]
    [InlineData("yes\n")]
    [InlineData(null)]
    public async Task A_confirmed_deletion_is_carried_out(string? typed)
    {
        await FillAsync(TooMany);
        Assert.Equal(0, (await RunAsync(typed, ["delete", "k/", "--prefix", "--in-pieces", .. typed is null ? ["--yes"] : Array.Empty<string>()])).ExitCode);
        Assert.Equal(0, await CountAsync());
    }

    private async Task<long> FillAsync(int keys)
    {
        await using var client = DEngineClient.Connect($"127.0.0.1:{_node.Port},requestTimeout=60s");
        long revision = 0;
        foreach (int[] some in Enumerable.Range(0, keys).Chunk(50))
            revision = (await client.CommitAsync(Txn.Do(some.Select(static key => Txn.Put($"k/{key:00000}".PadRight(1000, 'k'), "v"))))).Revision;
        return revision;
    }

    private async Task<int> CountAsync() => (await _node.Get("/scan?prefix=k/&count_only=true")).Field("count").GetInt32();

    /// <summary>Runs a command with the given keyboard input, or as a script does if there is none.</summary>
    private async Task<(int ExitCode, string Error)> RunAsync(string? typed, params string[] arguments)
    {
        using StringWriter output = new(), error = new();
        using MemoryStream keyboard = new(Encoding.UTF8.GetBytes(typed ?? ""));
        Terminal terminal = new(output, error) { In = keyboard, AskSecret = typed is null ? null : _ => null };
        return (await DEngineCommandLine.RunAsync([.. arguments, "--endpoints", $"127.0.0.1:{_node.Port}", "--timeout", "60"], terminal), error.ToString());
    }
}
