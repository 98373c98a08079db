using DEngine.Server.Tests.Http;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Store;

/// <summary>The tests of transactions, leases and watches share one node. They run sequentially, because some of them compact its history.</summary>
[CollectionDefinition(nameof(StoreNode))]
public sealed class StoreNode : ICollectionFixture<ServedNode>;

internal static class StoreRequests
{
    /// <summary>Posts JSON that is written with single quotes.</summary>
    public static Task<CallResponse> Send(this ServedNode node, string path, string json) => node.Post(path, json.Replace('\'', '"'));

    /// <returns>The revision.</returns>
    public static async Task<long> Put(this ServedNode node, string key, string value) =>
        (await node.Send("/put", $"{{'key':'{key}','value':'{value}'}}")).Field("revision").GetInt64();

    /// <summary>Waits until the node's clock has passed the second in which a revision was written.</summary>
    public static async Task UntilNextSecondAsync(this ServedNode node, long revision)
    {
        DateTimeOffset made = (await node.Get($"/times?revisions={revision}")).Field("times")[0].GetProperty("time").GetProperty("latest").GetDateTimeOffset();
        DateTime next = DateTime.UnixEpoch.AddSeconds(made.ToUnixTimeSeconds() + 1).AddMilliseconds(50);
        await RealCluster.UntilAsync(async () => (await node.Get($"/revision?at={next:O}")).Code == 200);
    }

    /// <summary>The body with single quotes, and without its newline.</summary>
    public static string Text(this CallResponse response) => response.Body.Replace('"', '\'').TrimEnd();

    public static string Keys(this CallResponse scan) =>
        string.Join(' ', scan.Field("entries").EnumerateArray().Select(entry => entry.GetProperty("key").GetString()));

    public static (int, string?) Error(this CallResponse response) => (response.Code, response.Field("error").GetString());
}
