using System.Net.ServerSentEvents;
using System.Text.Json;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Store;

/// <summary>An open <c>/watch</c>, read by the framework's parser of server-sent events.</summary>
internal sealed class EventSource(HttpResponseMessage response, IAsyncEnumerator<SseItem<string>> items) : IDisposable
{
    public HttpResponseMessage Response => response;

    public static async Task<EventSource> OpenAsync(HttpClient client, string query, long? lastEventId = null, string? history = null)
    {
        using HttpRequestMessage request = new(HttpMethod.Get, new Uri($"/watch?{query}", UriKind.Relative));
        if (lastEventId is not null) request.Headers.Add("Last-Event-ID", $"{lastEventId}");
        if (history is not null) request.Headers.Add("DEngine-History", history);
        HttpResponseMessage response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        if (!response.IsSuccessStatusCode) await response.Content.LoadIntoBufferAsync();
        return new EventSource(response, SseParser.Create(await response.Content.ReadAsStreamAsync()).EnumerateAsync().GetAsyncEnumerator());
    }

    public async Task<SseItem<string>> NextAsync()
    {
        Assert.True(await items.MoveNextAsync().AsTask().WaitAsync(RealCluster.WaitLimit), "the stream has ended");
        return items.Current;
    }

    /// <summary>Returns the next event that is not a progress notification.</summary>
    public async Task<SseItem<string>> NextChangeAsync()
    {
        SseItem<string> item = await NextAsync();
        return item.Data.EndsWith("\"events\":[]}", StringComparison.Ordinal) ? await NextChangeAsync() : item;
    }

    public async Task<JsonElement[]> NextEventsAsync() =>
        [.. JsonElement.Parse((await NextChangeAsync()).Data).GetProperty("events").EnumerateArray()];

    public void Dispose() => response.Dispose();
}
