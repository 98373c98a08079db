using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;

namespace DEngine.EntityFrameworkCore;

/// <summary>Only collects the rows of a save that becomes one log entry. EF Core's own batch would generate SQL and parameters that nothing runs.</summary>
internal sealed class CollectingBatch : ModificationCommandBatch
{
    private readonly List<IReadOnlyModificationCommand> _rows = [];

    public override IReadOnlyList<IReadOnlyModificationCommand> ModificationCommands => _rows;

    public override bool RequiresTransaction => false;

    public override bool AreMoreBatchesExpected => false;

    public override bool TryAddCommand(IReadOnlyModificationCommand modificationCommand)
    {
        _rows.Add(modificationCommand);
        return true;
    }

    public override void Complete(bool moreBatchesExpected)
    {
    }

    public override void Execute(IRelationalConnection connection) => throw new NotSupportedException("The rows are saved by one log entry.");

    public override Task ExecuteAsync(IRelationalConnection connection, CancellationToken cancellationToken = default) =>
        Task.Run(() => Execute(connection), cancellationToken);

    internal sealed class Factory(IModificationCommandBatchFactory inner, DataSourceConnection connection) : IModificationCommandBatchFactory
    {
        public ModificationCommandBatch Create() => connection.IsCollectingRows ? new CollectingBatch() : inner.Create();
    }
}
