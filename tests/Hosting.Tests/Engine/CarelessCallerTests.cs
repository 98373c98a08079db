using DEngine.Protocol.Messages;

namespace DEngine.Hosting.Tests.Engine;

/// <summary>A caller of an embedded node that misuses its own task, token or buffer affects no other caller.</summary>
public sealed class CarelessCallerTests
{
    [Fact]
    public async Task Callers_that_block_or_await_twice_get_their_results_and_so_do_the_others()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        IKeyValueClient store = cluster.Any.Client;
        await store.PutAsync("taken", "first");

        await Task.WhenAll(Enumerable.Range(0, 8).Select(caller => caller < 2
            ? Task.Factory.StartNew(() => Block(caller), default, TaskCreationOptions.LongRunning, TaskScheduler.Default)
            : AwaitAsync(caller)));

#pragma warning disable CA2012, xUnit1031 // The tests make these mistakes deliberately.
        void Block(int caller)
        {
            for (int i = 0; i < 200; i++)
            {
                ValueTask<long> put = store.PutAsync($"key{caller}", $"{i}");
                Assert.Equal(put.Result, put.GetAwaiter().GetResult());
                Assert.Equal(put.Result, store.GetAsync($"key{caller}").Result?.Revision);
            }
        }
#pragma warning restore CA2012, xUnit1031

        async Task AwaitAsync(int caller)
        {
            for (int i = 0; i < 200; i++)
            {
                Assert.False((await store.PutIfAbsentAsync("taken", "second")).Succeeded);
                Assert.Equal(await store.PutAsync($"key{caller}", $"{i}"), (await store.GetAsync($"key{caller}"))?.Revision);
            }
        }
    }

    [Fact]
    public async Task A_key_whose_buffer_is_gone_fails_that_read_alone()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        await cluster.Any.Client.PutAsync("k", "v");
        using var buffer = new BufferOfOneUse();

        await Assert.ThrowsAsync<InvalidOperationException>(() => cluster.Any.Client.GetAsync(buffer.Key, ReadConsistency.Linearizable).AsTask());
        Assert.Equal("v", (await cluster.Any.Client.GetAsync("k"))?.ValueText);
    }

    [Fact]
    public async Task A_finished_request_is_not_kept_alive_by_a_long_lived_token_or_by_the_node()
    {
        await using EngineCluster cluster = await Access.SecuredCluster.StartAsync(1, options => options.ReadConsistency.AllowClientOverride = false);
        using var lasting = new CancellationTokenSource();
        WeakReference caller = await RequestAsync(cluster.Any, lasting.Token);

        await EngineCluster.UntilAsync(async () =>
        {
            await cluster.Any.Client.PutAsync("next", "request");
            GC.Collect();
            return !caller.IsAlive;
        });

        static async Task<WeakReference> RequestAsync(EmbeddedEngine engine, CancellationToken cancellationToken)
        {
            var root = Network.Access.Caller.From("", certificateName: "root");
            IKeyValueClient store = engine.Parts.Store.ClientFor(root, followsEtcd: true);
            await store.PutAsync("k", "v", cancellationToken);
            await store.GetAsync("k", cancellationToken: cancellationToken);
            await store.GetRangeAsync(KeyRange.All, cancellationToken: cancellationToken);
            return new WeakReference(root);
        }
    }

    /// <summary>Readable while the call checks the key, and not when the loop has confirmed the read.</summary>
    private sealed class BufferOfOneUse : System.Buffers.MemoryManager<byte>
    {
        private readonly byte[] _bytes = "k"u8.ToArray();
        private int _uses;

        public ReadOnlyMemory<byte> Key => CreateMemory(1);

        public override Span<byte> GetSpan() => ++_uses <= 1 ? _bytes : throw new InvalidOperationException("The buffer has been given back.");

        public override System.Buffers.MemoryHandle Pin(int elementIndex = 0) => throw new NotSupportedException();

        public override void Unpin()
        {
        }

        protected override void Dispose(bool disposing)
        {
        }
    }
}
