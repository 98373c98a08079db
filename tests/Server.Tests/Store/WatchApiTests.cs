using System.Net;
using System.Net.ServerSentEvents;
using DEngine.Server.Tests.Http;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Store;

[Collection(nameof(StoreNode))]
public sealed class WatchApiTests(ServedNode node)
{
    [Fact]
    public async Task A_watch_begins_with_progress_and_sees_a_key_come_and_expire()
    {
        await node.Put("w/before", "v");
        using EventSource watch = await EventSource.OpenAsync(node.Client, "prefix=w/&previous=true");
        SseItem<string> begun = await watch.NextAsync();
        Assert.Equal("text/event-stream", watch.Response.Content.Headers.ContentType?.MediaType);
        Assert.Equal($$"""{"revision":{{begun.EventId}},"events":[]}""", begun.Data);

        long put = (await node.Send("/put", "{'key':'w/a','value':'1\\n\\n2','ttl_secs':0.1}")).Field("revision").GetInt64();

        SseItem<string> came = await watch.NextChangeAsync();
        Assert.Equal($"{put}", came.EventId);
        Assert.StartsWith($$"""{"revision":{{put}},"events":[{"type":"put","key":"w/a","value":"1\n\n2",""", came.Data, StringComparison.Ordinal);
        Assert.StartsWith("""{"type":"delete","key":"w/a","previous":{"key":"w/a","value":"1\n\n2",""",
            Assert.Single(await watch.NextEventsAsync()).GetRawText(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Last_Event_ID_takes_precedence_over_from_revision()
    {
        long first = await node.Put("resumed", "1");
        long second = await node.Put("resumed", "2");

        using EventSource fresh = await EventSource.OpenAsync(node.Client, $"key=resumed&from_revision={first}");
        using EventSource resumed = await EventSource.OpenAsync(node.Client, $"key=resumed&from_revision={first}", lastEventId: first);

        Assert.Equal(($"{first}", $"{second}"), ((await fresh.NextChangeAsync()).EventId, (await resumed.NextChangeAsync()).EventId));
    }

    [Fact]
    public async Task A_watch_with_a_Last_Event_ID_in_the_future_fails_with_history_changed()
    {
        using EventSource anonymous = await EventSource.OpenAsync(node.Client, "key=later", lastEventId: await node.Put("later", "0") + 1_000);
        Assert.Equal((410, "history_changed"), (await CallResponse.Of(anonymous.Response)).Error());
    }

    [Fact]
    public async Task A_watch_resumes_only_in_the_lineage_in_which_it_began()
    {
        long seen = await node.Put("branched", "1");
        using EventSource first = await EventSource.OpenAsync(node.Client, "key=branched");
        string history = Assert.Single(first.Response.Headers.GetValues("DEngine-History"));

        using EventSource same = await EventSource.OpenAsync(node.Client, "key=branched", seen, history);
        using EventSource other = await EventSource.OpenAsync(node.Client, "key=branched", seen, $"{history[..16]}-{1:x16}");

        Assert.Equal(HttpStatusCode.OK, same.Response.StatusCode);
        Assert.Equal((410, "history_changed"), (await CallResponse.Of(other.Response)).Error());
    }

    [Fact]
    public async Task A_revision_that_spans_several_watch_batches_is_sent_as_one_server_sent_event()
    {
        string value = new('v', 1 << 20);
        for (int i = 0; i < 5; i++) await node.Put($"wide/{i}", value);
        using EventSource watch = await EventSource.OpenAsync(node.Client, "prefix=wide/&previous=true");

        await node.Send("/delete", "{'prefix':'wide/'}");
        await node.Put("wide/last", "v");

        Assert.Equal(
            Enumerable.Range(0, 5).Select(i => ($"wide/{i}", value.Length)),
            (await watch.NextEventsAsync())
                .Select(change => (change.GetProperty("key").GetString()!, change.GetProperty("previous").GetProperty("value").GetString()!.Length)));
        Assert.Equal("wide/last", Assert.Single(await watch.NextEventsAsync()).GetProperty("key").GetString());
    }

    [Fact]
    public async Task Watches_leave_connections_for_others_and_a_disconnected_client_frees_its_slot()
    {
        using ServedNode small = new() { Configure = options => options.Limits.MaxConnections = 8 };
        await small.InitializeAsync();
        using HttpClient client = new(new SocketsHttpHandler { UseProxy = false, MaxResponseDrainSize = 0 }) { BaseAddress = small.Client.BaseAddress };
        List<EventSource> watches = [];
        try
        {
            for (int i = 0; i < 7; i++) watches.Add(await EventSource.OpenAsync(client, "key=k"));
            Assert.Equal([200, 200, 200, 200, 200, 200, 429], watches.Select(watch => (int)watch.Response.StatusCode));
            await small.Put("k", "v");
            watches[0].Dispose();
            await RealCluster.UntilAsync(async () =>
            {
                using EventSource next = await EventSource.OpenAsync(client, "key=k");
                return next.Response.StatusCode == HttpStatusCode.OK;
            });
        }
        finally
        {
            watches.ForEach(watch => watch.Dispose());
            await small.DisposeAsync();
        }
    }
}
