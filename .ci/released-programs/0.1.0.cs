// An application of release 0.1.0. It uses the types that have since moved to DEngine.Protocol. See test-released-binary.sh.
using DEngine;

var page = new ScanPage([new KeyValueEntry("k"u8.ToArray(), "v"u8.ToArray(), 1) with { Revision = 7 }], 7, false);
(_, _, long revision) = page.Entries[0];
Expect("v 7", $"{page.Entries[0].ValueText} {revision}");

await using DEngineClient client = DEngineClient.Connect(args[0]);
string prefix = $"{Guid.NewGuid()}/";
await client.PutAsync(prefix + "a", "1");
Expect(true, (await client.CompareAndSwapAsync(prefix + "a", "1", "2")).Succeeded);
Expect("2", (await client.ScanAsync(prefix)).Entries.Single().ValueText);
Expect(true, (await client.DeleteAsync(prefix + "a")).Succeeded);
Expect(null, await client.GetAsync(prefix + "a"));
try
{
    await client.GetAsync("");
}
catch (DEngineException error) when (error is InvalidRequestException)
{
    Expect(ErrorCodes.InvalidRequest, error.Code);
    Console.WriteLine(typeof(DEngineClient).Assembly.GetName().Version!.ToString(3));
}

static void Expect(object? expected, object? actual)
{
    if (!Equals(expected, actual)) throw new InvalidOperationException($"expected {expected}, not {actual}");
}
