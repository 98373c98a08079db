using DEngine;

if (args is not [string name, string address])
{
    Console.Error.WriteLine("usage: service-discovery NAME ADDRESS");
    return 2;
}

using var stopping = new CancellationTokenSource();
Console.CancelKeyPress += (_, press) =>
{
    press.Cancel = true;
    stopping.Cancel();
};

try
{
    // To embed a node in this process instead, replace the next line with: var store = (await EmbeddedEngine.StartAsync("n1.toml")).Client;
    await using var store = DEngineClient.Connect(Environment.GetEnvironmentVariable("DENGINE_ENDPOINTS") ?? "127.0.0.1:9081");
    await using KeyRegistration own = await store.RegisterAsync($"services/web/{name}", address, TimeSpan.FromSeconds(5), stopping.Token);
    await using KeyView<string> instances = await store.OpenViewAsync("services/web/", entry => entry.ValueText, stopping.Token);
    await foreach (KeyViewState<string> all in instances.ChangesAsync(stopping.Token))
        Console.WriteLine($"instances: {string.Join(", ", all.Select(instance => $"{instance.Key} at {instance.Value}"))}");
}
catch (DEngineException error)
{
    Console.Error.WriteLine(error.Message);
    return 1;
}
catch (OperationCanceledException)
{
    // Ctrl+C was pressed.
}

return 0;
