using System.Text;
using System.Text.Json;
using DEngine.Server.Tests.Access;

namespace DEngine.Server.Tests.Page;

public sealed class ListTests(SecuredNode node) : IClassFixture<SecuredNode>
{
    private IKeyValueClient Store => node.Engine.Client;

    [Fact]
    public async Task Pages_list_each_readable_key_and_folder_once_and_nothing_else()
    {
        Random random = new(7);
        string Generate(int max) => "m/" + new string(random.GetItems<char>("ab/0.", random.Next(1, max)));
        string[] keys = [.. Enumerable.Range(0, 600).Select(_ => Generate(7)).Distinct().Order(StringComparer.Ordinal)];
        await Task.WhenAll(keys.Select(async key => await Store.PutAsync(key, "v")));
        for (int round = 0; round < 5; round++)
        {
            string[] prefixes = [Generate(2), Generate(3), Generate(4), Generate(4)];
            string single = keys[random.Next(keys.Length)], user = $"reader{round}";
            await SecuredNode.AddUserAsync(Store.Auth, user,
            [
                new(KeyRange.All, KeyAccess.Write), new(single, KeyAccess.Read),
                .. prefixes.Select(prefix => new KeyPermission(KeyRange.Prefix(prefix), KeyAccess.Read)),
            ]);
            foreach (string prefix in (string[])["", "m/", prefixes[0], single])
            {
                IEnumerable<string> expected =
                    from key in keys
                    where key.StartsWith(prefix, StringComparison.Ordinal)
                        && (key == single || prefixes.Any(given => key.StartsWith(given, StringComparison.Ordinal)))
                    let slash = key.IndexOf('/', prefix.Length)
                    select slash < 0 ? key : key[..(slash + 1)];
                List<JsonElement> rows = await ListAsync(user, $"keys?prefix={prefix}", next => TextOf(next, "key")[prefix.Length..]);
                Assert.Equal(expected.Distinct(), rows.Select(row => TextOf(row, "key")));
            }
        }
    }

    [Fact]
    public async Task History_reaches_across_a_deletion_and_ends_at_a_compaction()
    {
        List<(long Revision, string Value)> changes = [];
        for (int i = 1; i <= 14; i++)
            changes.Insert(0, i % 7 == 0 ? ((await Store.DeleteAsync("own/h")).Revision, "") : (await Store.PutAsync("own/h", $"{i}"), $"{i}"));
        Assert.Equal(changes, await HistoryAsync());
        await Store.CompactAsync(changes[2].Revision);
        Assert.Equal(changes[..3], await HistoryAsync());

        async Task<IEnumerable<(long, string)>> HistoryAsync() =>
            (await ListAsync("app", "history?key=own/h&values=true", next => $"{next.GetProperty("revision")}"))
                .Select(row => (row.GetProperty("revision").GetInt64(), TextOf(row, "value")));
    }

    [Fact]
    public async Task Leases_and_locks_show_nothing_of_keys_that_the_user_may_not_read()
    {
        LeaseInfo shared = await Store.GrantLeaseAsync(TimeSpan.FromHours(1));
        string[] others = [.. Enumerable.Range(100, 60).Select(at => $"other/{at}")];
        await Store.CommitAsync(Txn.Do([.. others.Select(name => Txn.Put($"{name}/{shared.Id:x}", "", new PutOptions { Lease = shared.Id }))]));
        await using KeyLock hidden = await Store.LockAsync("other/lock"), held = await Store.LockAsync("own/lock");
        await Store.CommitAsync(Txn.Do(Txn.Put($"own/lock/{shared.Id:x}", "", new PutOptions { Lease = shared.Id })));

        JsonElement seen = Assert.Single(await ListAsync("app", "locks?", next => TextOf(next, "name")));
        Assert.Equal(("own/lock", held.FencingNumber, 1),
            (TextOf(seen, "name"), seen.GetProperty("fencing_number").GetInt64(), seen.GetProperty("waiting").GetInt32()));
        Assert.Equal([.. others, "other/lock", "own/lock"],
            (await ListAsync("root", "locks?", next => TextOf(next, "name"))).Select(row => TextOf(row, "name")));

        await Task.WhenAll(others.Select(async _ => await Store.GrantLeaseAsync(TimeSpan.FromHours(1))));
        Assert.Equal(await Store.ListLeasesAsync().Select(lease => $"{lease.Id}").ToListAsync(), (await ListAsync("root", "leases?", IdOf)).Select(IdOf));
        List<JsonElement> leases = await ListAsync("app", "leases?", IdOf);
        Assert.Equal([1, 1], leases.Select(lease => lease.GetProperty("key_count").GetInt32()));
        Assert.All(
            leases, lease => Assert.True(Assert.Single(lease.GetProperty("keys").EnumerateArray()).GetBytesFromBase64().AsSpan().StartsWith("own/lock/"u8)));

        static string IdOf(JsonElement lease) => lease.GetProperty("id").GetString()!;
    }

    [Theory]
    [InlineData("keys?prefix=hidden/")]
    [InlineData("history?key=hidden/key")]
    [InlineData("locks?from=hidden/")]
    public async Task A_list_contains_values_only_on_request(string list)
    {
        const string Secret = "the master key.";
        LeaseInfo lease = await Store.GrantLeaseAsync(TimeSpan.FromHours(1));
        await Store.PutAsync("hidden/key", Secret);
        await Store.PutAsync($"hidden/lock/{lease.Id:x}", Secret, new PutOptions { Lease = lease.Id });
        string token = await node.TokenOfAsync("root"), encoded = Convert.ToBase64String(Encoding.UTF8.GetBytes(Secret));
        (_, string unasked) = await node.SendAsync($"/ui/{list}", null, token);
        (_, string asked) = await node.SendAsync($"/ui/{list}&values=true", null, token);
        await Store.RevokeLeaseAsync(lease.Id);

        Assert.Contains($"\"bytes\":{Secret.Length}", unasked, StringComparison.Ordinal);
        Assert.DoesNotContain(encoded, unasked, StringComparison.Ordinal);
        Assert.Contains(encoded, asked, StringComparison.Ordinal);
    }

    private static string TextOf(JsonElement row, string name) => Encoding.UTF8.GetString(row.GetProperty(name).GetBytesFromBase64());

    private async Task<List<JsonElement>> ListAsync(string user, string list, Func<JsonElement, string> startOf)
    {
        List<JsonElement> rows = [];
        for (string from = "", token = await node.TokenOfAsync(user); ;)
        {
            (int status, string line) = await node.SendAsync($"/ui/{list}{from}", null, token);
            Assert.True(status == 200, line);
            JsonElement page = JsonElement.Parse(line);
            rows.AddRange(page.GetProperty("rows").EnumerateArray());
            if (page.GetProperty("next") is not { ValueKind: JsonValueKind.Object } next) return rows;
            from = $"&from={startOf(next)}";
        }
    }
}
