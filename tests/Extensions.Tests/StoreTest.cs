using System.Runtime.CompilerServices;
using Microsoft.Extensions.Hosting;

namespace DEngine.Extensions.Tests;

/// <summary>Gives a test a prefix of its own, and applications that end with it.</summary>
[Collection(nameof(SharedNode))]
public abstract class StoreTest(SharedNode node) : IDisposable
{
    protected static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly List<IHost> _hosts = [];

    protected string Prefix { get; set; } = $"app/{Guid.NewGuid():N}/";

    protected IKeyValueClient Embedded => node.Embedded;

    protected IKeyValueClient Remote => node.Remote;

    public void Dispose()
    {
        _hosts.ForEach(host => host.Dispose());
        GC.SuppressFinalize(this);
    }

    protected static Task UntilAsync(Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string text = "") =>
        UntilAsync(() => Task.FromResult(condition()), text);

    protected static async Task UntilAsync(Func<Task<bool>> condition, [CallerArgumentExpression(nameof(condition))] string text = "")
    {
        using var patience = new CancellationTokenSource(Patience);
        for (; !await condition(); await Task.Delay(10)) Assert.False(patience.IsCancellationRequested, $"never true: {text}");
    }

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
