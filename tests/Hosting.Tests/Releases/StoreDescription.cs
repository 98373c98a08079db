using System.Text;

namespace DEngine.Hosting.Tests.Releases;

/// <summary>Describes a store's history, leases, users and roles in the format that tests/golden/make.py records for a release.</summary>
internal static class StoreDescription
{
    /// <param name="store">The store to describe.</param>
    /// <param name="first">The oldest revision that is described.</param>
    /// <param name="last">The newest revision that is described. It must contain a change.</param>
    public static async IAsyncEnumerable<string> OfAsync(IKeyValueClient store, long first, long last)
    {
        yield return $"history {first} {last}";
        for (long revision = first; revision <= last; revision++)
        {
            foreach (KeyValueEntry entry in (await store.GetRangeAsync(KeyRange.All, new() { Revision = revision })).Entries)
            {
                yield return $"at {revision} {entry.KeyText}={entry.ValueText} "
                    + $"created {entry.CreateRevision} changed {entry.Revision} version {entry.Version} lease {entry.Lease}";
            }
        }

        await foreach (WatchBatch batch in store.WatchAsync(KeyRange.All, new() { FromRevision = first }))
        {
            foreach (KeyEvent change in batch.Events) yield return $"event {batch.Revision} {Word(change.Type)} {change.Entry.KeyText}";
            if (batch.Revision >= last) break;
        }

        await foreach (long id in store.ListLeasesAsync().Select(lease => lease.Id).Order())
        {
            LeaseInfo lease = await store.GetLeaseAsync(id, withKeys: true) ?? throw new LeaseNotFoundException(id);
            yield return $"lease {id} for {lease.TimeToLive.TotalSeconds} s: {string.Join(' ', lease.Keys!.Select(Text).Order(StringComparer.Ordinal))}";
        }

        foreach (StoreUser user in await store.Auth.ListUsersAsync()) yield return $"user {user.Name}: {string.Join(' ', user.Roles)}";
        foreach (StoreRole role in (await store.Auth.ListRolesAsync()).Where(role => role.Name != "root"))
        {
            foreach ((KeyRange keys, KeyAccess access) in role.Permissions)
                yield return $"role {role.Name}: {Word(access)} {Text(keys.Start)} to {Text(keys.End)}";
        }
    }

    private static string Word(Enum value) => value.ToString().ToLowerInvariant();

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);
}
