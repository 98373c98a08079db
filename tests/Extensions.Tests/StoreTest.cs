using System.Runtime.CompilerServices;
using Microsoft.Extensions.Hosting;

namespace DEngine.Extensions.Tests;

/// <summary>Gives each test its own key prefix, and disposes of the applications that the test creates.</summary>
[Collection(nameof(SharedNode))]
public abstract class StoreTest(SharedNode node) : IDisposable
{
    protected static readonly TimeSpan WaitLimit = Waiting.Limit;

    private readonly List<IHost> _hosts = [];

    protected string Prefix { get; set; } = $"app/{Guid.NewGuid():N}/";

    protected IKeyValueClient Embedded => node.Embedded;

    protected IKeyValueClient Remote => node.Remote;

    public void Dispose()
    {
        _hosts.ForEach(host => host.Dispose());
        GC.SuppressFinalize(this);
    }

    protected static Task UntilAsync(Func<bool> isSo, [CallerArgumentExpression(nameof(isSo))] string text = "") => Waiting.UntilAsync(isSo, text: text);

    protected static Task UntilAsync(Func<Task<bool>> isSo, [CallerArgumentExpression(nameof(isSo))] string text = "") => Waiting.UntilAsync(isSo, text: text);

    protected IHost Application(IKeyValueClient? store, Action<HostApplicationBuilder> configure)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        if (store is not null) builder.Services.AddSingleton(store);
        configure(builder);
        _hosts.Add(builder.Build());
        return _hosts[^1];
    }

    protected async Task<IReadOnlyList<KeyValueEntry>> StoredAsync() => (await Embedded.GetRangeAsync(KeyRange.Prefix(Prefix))).Entries;

    protected Task UntilStoredAsync(int keys) => UntilAsync(async () => (await StoredAsync()).Count == keys);
}
