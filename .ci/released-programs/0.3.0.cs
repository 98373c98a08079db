// An application of release 0.3.0. It uses updates, views, registrations and the client in a host, embedded and at a server. See test-released-binary.sh.
using DEngine;

// The directory stays from the run on the released libraries to the run on today's.
bool isSecondRun = Directory.Exists("data");
await using (EmbeddedEngine engine = await EmbeddedEngine.StartInDirectoryAsync("data"))
{
    Expect(isSecondRun ? 2 : 1, await engine.Client.UpdateJsonAsync<int>("runs", runs => runs + 1));
    await UseAsync(engine.Client);
}

string hosted = $"{Guid.NewGuid()}/";
HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
builder.Services.AddDEngineClient(args[0]).AddDEngineJsonView<Flag>(hosted).AddDEngineRegistration(hosted + "instance", """{"IsOn":true}""");
using IHost host = builder.Build();
await host.StartAsync();
await UseAsync(host.Services.GetRequiredService<IKeyValueClient>());
await host.Services.GetRequiredService<KeyView<Flag>>().ChangesAsync().FirstAsync(flags => flags.TryGetValue("instance", out Flag? flag) && flag.IsOn);
await host.StopAsync();
Console.WriteLine(typeof(DEngineClient).Assembly.GetName().Version!.ToString(3));

static async Task UseAsync(IKeyValueClient store)
{
    string prefix = $"{Guid.NewGuid()}/", flags = prefix + "flags/";
    await using KeyView<Flag> view = await store.OpenJsonViewAsync<Flag>(flags);
    long switched = await store.PutJsonAsync(flags + "checkout", new Flag(IsOn: true), CancellationToken.None);
    Expect(new Flag(IsOn: true), (await view.WaitForAsync(switched))["checkout"]);
    Expect(new Flag(IsOn: false), await store.UpdateJsonAsync<Flag>(flags + "checkout", flag => new Flag(!flag!.IsOn)));

    await using KeyWatch watch = await store.OpenWatchAsync(KeyRange.Key(prefix + "service"));
    await using (KeyRegistration own = await store.RegisterAsync(prefix + "service", "first")) await own.SetValueAsync("second");
    Expect("Put, Put, Delete", string.Join(", ", await watch.SelectMany(batch => batch.Events).Select(change => change.Type).Take(3).ToArrayAsync()));

    Expect(true, (await store.PutIfAbsentAsync(prefix + "bytes", new byte[100_000])).Succeeded);
    Expect(100_000, (await store.GetAsync(prefix + "bytes", CancellationToken.None))?.Value.Length);
    await store.DeleteAllAsync(KeyRange.Prefix(prefix));
    Expect(0, (await store.ScanAsync(prefix, CancellationToken.None)).Entries.Count);
}

static void Expect(object? expected, object? actual)
{
    if (!Equals(expected, actual)) throw new InvalidOperationException($"expected {expected}, not {actual}");
}

record Flag(bool IsOn);
