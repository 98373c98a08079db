using System.Data.Common;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Storage;

namespace DEngine.EntityFrameworkCore;

/// <summary>Builds commands that identify themselves to the <see cref="ReplicatedConnection"/>, so that it can tell EF Core from the application.</summary>
internal sealed class ReplicatedCommandBuilderFactory(RelationalCommandBuilderDependencies dependencies) : RelationalCommandBuilderFactory(dependencies)
{
    public override IRelationalCommandBuilder Create() => new Builder(Dependencies);

    private sealed class Builder(RelationalCommandBuilderDependencies dependencies) : RelationalCommandBuilder(dependencies)
    {
        public override IRelationalCommand Build() => new Command(Dependencies, base.Build());
    }

    private sealed class Command(RelationalCommandBuilderDependencies dependencies, IRelationalCommand template)
        : RelationalCommand(dependencies, template.CommandText, template.LogCommandText, template.Parameters)
    {
        public override DbCommand CreateDbCommand(RelationalCommandParameterObject parameterObject, Guid commandId, DbCommandMethod commandMethod) =>
            ((ReplicatedConnection)parameterObject.Connection).CreateCommand(() => base.CreateDbCommand(parameterObject, commandId, commandMethod));
    }
}
