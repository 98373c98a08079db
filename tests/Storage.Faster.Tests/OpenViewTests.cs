using DEngine.Storage.Faster.KeyValue;
using DEngine.Storage.Tests;
using DEngine.Storage.Tests.Views;
using DEngine.Tests.Shared;

namespace DEngine.Storage.Faster.Tests;

public sealed class OpenViewTests
{
    [Fact]
    public void Each_open_view_reads_the_state_that_the_model_had_when_it_was_opened() => Seeds.Check(2, random =>
    {
        using var directory = new TemporaryDirectory();
        using var store = new FasterKeyValueStore(directory.Path, StoreFixture.Tiny with { SegmentBytes = 256 << 10 });
        new ViewProperty(store, random).Check();
    });
}
