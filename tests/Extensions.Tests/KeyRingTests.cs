using System.Security.Cryptography;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace DEngine.Extensions.Tests;

public sealed class KeyRingTests(SharedNode node) : StoreTest(node)
{
    private readonly LogLines _log = new();

    [Fact]
    public async Task A_running_instance_accepts_the_tokens_of_another_until_their_key_is_revoked()
    {
        IHost issuer = Instance(Embedded), running = Instance(Remote);
        string token = issuer.Services.GetDataProtector("login").Protect("ada");
        await running.StartAsync();
        IDataProtector protector = running.Services.GetDataProtector("login");
        Assert.Equal("ada", protector.Unprotect(token));
        KeysOf(issuer).RevokeKey(KeysOf(issuer).GetAllKeys().Single().KeyId);
        await UntilAsync(() => Record.Exception(() => protector.Unprotect(token)) is CryptographicException);
    }

    [Fact]
    public async Task A_revocation_reaches_an_instance_that_has_just_made_many_keys()
    {
        IHost issuer = Instance(Embedded), running = Instance(Remote);
        string token = issuer.Services.GetDataProtector("login").Protect("ada");
        Guid leaked = KeysOf(issuer).GetAllKeys().Single().KeyId;
        for (int month = 1; month <= 6; month++) KeysOf(running).CreateNewKey(DateTimeOffset.UtcNow.AddMonths(month), DateTimeOffset.UtcNow.AddYears(1));
        await running.StartAsync();
        IDataProtector protector = running.Services.GetDataProtector("login");
        Assert.Equal("ada", protector.Unprotect(token));
        KeysOf(issuer).RevokeKey(leaked);
        await UntilAsync(() => Record.Exception(() => protector.Unprotect(token)) is CryptographicException);
    }

    [Fact]
    public async Task A_revocation_takes_effect_although_reads_after_it_fail()
    {
        int failures = 0;
        IHost issuer = Instance(Embedded), running = Instance(Intercepted.Before(
            Remote,
            nameof(Remote.GetRangeAsync),
            _ => Interlocked.Decrement(ref failures) is 0 or 2 ? throw new OverloadedException("busy") : Task.CompletedTask,
            int.MaxValue));
        string token = issuer.Services.GetDataProtector("login").Protect("ada");
        await running.StartAsync();
        IDataProtector protector = running.Services.GetDataProtector("login");
        Assert.Equal("ada", protector.Unprotect(token));
        Volatile.Write(ref failures, 3);
        KeysOf(issuer).RevokeKey(KeysOf(issuer).GetAllKeys().Single().KeyId);
        await UntilAsync(() => Record.Exception(() => protector.Unprotect(token)) is CryptographicException { InnerException: null });
    }

    [Fact]
    [Trait("Size", "Long")]
    public async Task Reloads_end_when_no_new_key_can_be_used()
    {
        KeysOf(Instance(Embedded)).RevokeAllKeys(DateTimeOffset.UtcNow.AddYears(1));
        await Instance(Remote).StartAsync();
        await UntilAsync(() => _log.Has("keeps creating keys"));
        Assert.InRange((await StoredAsync()).Count, 2, 10);
    }

    [Fact]
    public void A_revocation_stays_if_its_key_cannot_be_deleted()
    {
        IDeletableKeyManager keys = KeysOf(Instance(Intercepted.Before(Remote, nameof(Remote.DeleteAsync), _ => throw new NoLeaderException("away"))));
        keys.RevokeKey(keys.CreateNewKey(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(1)).KeyId);
        Assert.False(keys.DeleteKeys(_ => true));
        Assert.True(Assert.Single(keys.GetAllKeys()).IsRevoked);
        Assert.True(keys.DeleteKeys(_ => true));
        Assert.Empty(keys.GetAllKeys());
    }

    [Fact]
    public async Task A_foreign_key_under_the_prefix_is_named_in_the_exception()
    {
        await Embedded.PutAsync(Prefix + "foreign", "text");
        Assert.Contains(Prefix + "foreign", Assert.Throws<InvalidDataException>(KeysOf(Instance(Remote)).GetAllKeys).Message);
    }

    private static IDeletableKeyManager KeysOf(IHost host) => (IDeletableKeyManager)host.Services.GetRequiredService<IKeyManager>();

    [Fact]
    [Trait("Size", "Long")]
    public async Task An_outage_is_logged()
    {
        await using EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(nodes: 1);
        await using var client = DEngineClient.Connect($"{cluster.Endpoints[0]},requestTimeout=30s");
        IHost issuer = Instance(cluster[1].Client), running = Instance(client);
        string token = issuer.Services.GetDataProtector("login").Protect("ada");
        await running.StartAsync();
        KeysOf(issuer).RevokeKey(KeysOf(issuer).GetAllKeys().Single().KeyId);
        await UntilAsync(() => Record.Exception(() => running.Services.GetDataProtector("login").Unprotect(token)) is CryptographicException);

        await cluster[1].StopAsync();

        await UntilAsync(() => _log.Has("the key ring in DEngine; retrying"));
    }

    private IHost Instance(IKeyValueClient store) =>
        Application(store, app => app.Logging.AddProvider(_log).Services.AddDataProtection().PersistKeysToDEngine(Prefix));

    private sealed class LogLines : ILoggerProvider, ILogger
    {
        private readonly System.Collections.Concurrent.ConcurrentQueue<string> _lines = new();

        public bool Has(string text) => _lines.Any(line => line.Contains(text, StringComparison.Ordinal));

        public ILogger CreateLogger(string categoryName) => this;

        public bool IsEnabled(LogLevel logLevel) => true;

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            _lines.Enqueue(formatter(state, exception));

        public void Dispose() => _lines.Clear();
    }
}
