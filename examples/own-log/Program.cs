// Tests TableLog with the conformance suite. To run it, copy both files into a console project that references the DEngine.Testing package.
using DEngine.Core.Persistence;
using DEngine.Storage.Identity;
using DEngine.Testing;

Console.WriteLine($"{LogStorageConformance.RunAll(() => new TableLogFixture())} cases passed");

sealed class TableLogFixture : LogStorageFixture
{
    private readonly Database _database = new();

    public override bool CanCrash => true;

    public override ILogStorage Create() => CreateIn(default);

    public override ILogStorage CreateIn(DirectoryLife life) => new TableLog(_database, life);

    // Discard everything that was not synced. Here, that data is lost with the TableLog object.
    public override void Crash()
    {
    }
}
