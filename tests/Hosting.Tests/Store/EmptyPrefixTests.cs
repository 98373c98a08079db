namespace DEngine.Hosting.Tests.Store;

public sealed class EmptyPrefixTests(CoordinationNode node) : IClassFixture<CoordinationNode>
{
    [Fact]
    public async Task An_empty_prefix_deletes_nothing_and_only_the_range_of_all_keys_empties_the_store()
    {
        IKeyValueClient store = node.Store;
        KeyRange unset = KeyRange.Prefix("");
        await store.PutAsync("key", "value");
        await Assert.ThrowsAsync<InvalidRequestException>(async () => await store.DeleteRangeAsync(unset));
        await Assert.ThrowsAsync<InvalidRequestException>(async () => await store.DeleteAllAsync(unset));
        await Assert.ThrowsAsync<InvalidRequestException>(async () => await store.CommitAsync(Txn.Do(Txn.Delete(unset))));
        Assert.Single((await store.GetRangeAsync(unset)).Entries);
        Assert.Equal(1, (await store.DeleteRangeAsync(KeyRange.All)).Deleted);
    }
}
